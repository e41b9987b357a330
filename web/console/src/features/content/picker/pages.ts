// Converts between a stop's `where` pattern and the segments of the author's page that differ between users.

const SEGMENT = /(?<=\/)[^/#]+/g;

export const segmentsOf = (page: string): string[] => page.match(SEGMENT) ?? [];

export const varyingIn = (pattern: string): boolean[] => segmentsOf(pattern).map((segment) => segment === "*");

export function patternOf(page: string, varying: readonly boolean[]): string {
  let index = 0;
  return page.replace(SEGMENT, (segment) => (varying[index++] ? "*" : segment));
}
