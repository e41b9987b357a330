// Reads a token's claims. Only the server verifies them.
package engage

import org.json.JSONArray
import org.json.JSONObject
import java.util.Base64

/** The times, and the claims that identify one token in JWT, OpenID Connect and Microsoft Entra ID. */
private val PER_TOKEN_CLAIMS =
    setOf("iat", "exp", "nbf", "auth_time", "jti", "nonce", "at_hash", "c_hash", "uti", "rh", "aio")

/** Returns null for an invalid token, which the server rejects. */
internal fun subjectOf(token: String): String? = runCatching { claimsOf(token).getString("sub") }.getOrNull()

/** Returns the claims that a mere renewal leaves equal. The server's configuration decides which one has the tags. */
internal fun lastingClaimsOf(token: String): Map<String, Any?>? =
    runCatching { mapFrom(claimsOf(token)) - PER_TOKEN_CLAIMS }.getOrNull()

private fun claimsOf(token: String): JSONObject = JSONObject(String(Base64.getUrlDecoder().decode(token.split('.')[1])))

/** Unlike JSON objects, maps are compared by their content. */
private fun mapFrom(json: JSONObject): Map<String, Any?> =
    json.names().itemsOf<String>().associateWith { valueFrom(json.opt(it)) }

private fun valueFrom(json: Any?): Any? = when (json) {
    is JSONObject -> mapFrom(json)
    is JSONArray -> json.itemsOf<Any>().map(::valueFrom)
    else -> json
}
