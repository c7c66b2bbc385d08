/**
 * The maximum nesting depth of maps and lists in client input. Go allows 10,000 because its stack grows. The
 * JavaScript stack does not, and all code that walks an object is recursive.
 */
export const nestingMax = 256;

/** Reports whether `value` nests deeper than `depthMax`. A cyclic value does. */
export function isTooDeep(value: unknown, depthMax = nestingMax): boolean {
  if (typeof value !== 'object' || value === null) return depthMax < 0;
  return depthMax <= 0 || Object.values(value).some((inner) => isTooDeep(inner, depthMax - 1));
}

/**
 * Parses JSON that is embedded in a field, such as an annotation. Returns undefined if it is invalid or too
 * deep.
 */
export function parseEmbeddedJson(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    return isTooDeep(value) ? undefined : value;
  } catch {
    return undefined;
  }
}
