/**
 * How many maps and lists may lie in one another, in whatever a client makes. Go allows 10,000, on a stack that grows. Ours does
 * not, and everything that walks an object recurses.
 */
export const nestingMax = 256;

/** Whether `value` nests deeper than `room`; so does one that holds itself. */
export function isTooDeep(value: unknown, room = nestingMax): boolean {
  if (typeof value !== 'object' || value === null) return room < 0;
  return room <= 0 || Object.values(value).some((inner) => isTooDeep(inner, room - 1));
}

/** What JSON inside of a field says, an annotation's for one; undefined if it is none, or too deep. */
export function embeddedJson(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    return isTooDeep(value) ? undefined : value;
  } catch {
    return undefined;
  }
}
