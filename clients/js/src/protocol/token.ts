/**
 * What a token says about itself. It is not verified here: the server does that. It is read to know whose outbox to open before the server has spoken.
 */

export interface Claims {
  /** The user. */
  readonly sub?: string;
  /** When it ends, in seconds since the epoch, by the server's clock. */
  readonly exp?: number;
  /** The only device it is good for. */
  readonly device?: string;
  readonly tags?: Readonly<Record<string, unknown>>;
}

/** Whether a text is a JWT that names its user. */
export const isToken = (text: string): boolean => /^[\w-]+(\.[\w-]+){2}$/.test(text) && !!claimsOf(text).sub;

/** Returns the six bits of a base64url digit. The digits are A to Z, a to z, 0 to 9, `-` and `_`, in this order. */
function bitsOf(digit: string): string {
  const index = parseInt(digit, 36);
  const value = digit === "-" ? 62 : digit === "_" ? 63 : index < 10 ? index + 52 : digit < "a" ? index - 10 : index + 16;
  return (64 + value).toString(2).slice(1);
}

/** The claims of a JWT; none if it isn't one. */
export function claimsOf(token: string): Claims {
  try {
    // Some runtimes, such as Hermes, have neither atob nor TextDecoder.
    const bits = (token.split(".")[1] as string).replace(/[\w-]/g, bitsOf);
    const escaped = bits.replace(/.{1,8}/g, (byte) => (byte[7] ? `%${(256 + parseInt(byte, 2)).toString(16).slice(1)}` : ""));
    return { ...JSON.parse(decodeURIComponent(escaped)) };
  } catch {
    return {};
  }
}

/** The times, and the claims that identify one token: those of JWT and OpenID Connect, and those of Microsoft Entra ID. */
const PER_TOKEN_CLAIM = /^(iat|exp|nbf|auth_time|jti|nonce|at_hash|c_hash|uti|rh|aio)$/;

const withSortedKeys = (_key: string, value: unknown): unknown =>
  value && typeof value === "object" && !Array.isArray(value) ? Object.fromEntries(Object.entries(value).sort()) : value;

/** Returns a text that is equal for two tokens unless a claim such as the tags has changed. */
export function lastingClaimsOf(token: string): string {
  const lasting = Object.entries(claimsOf(token)).filter(([name]) => !PER_TOKEN_CLAIM.test(name));
  return JSON.stringify(Object.fromEntries(lasting), withSortedKeys);
}

/** Returns a text that is equal for two tokens unless their claim `tags` differs. */
export const tagsOf = (token: string): string => JSON.stringify(claimsOf(token).tags ?? {}, withSortedKeys);

export const INVALID_TOKEN = "getToken: invalid token";
