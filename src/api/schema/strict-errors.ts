import { BoundedErrorList } from '../validation/bounded-error-list.ts';
import { forEachField } from './json-reader.ts';

/** Longer paths are not put in order, because looking up a path takes time in proportion to its length. */
const orderedPathLengthMax = 1024;

export function unknownFieldError(path: string): string {
  return `unknown field "${path}"`;
}

export function duplicateFieldError(path: string): string {
  return `duplicate field "${path}"`;
}

/**
 * The errors of strict decoding as Go reports them for a built-in kind: in the order of the JSON `text`, and
 * each once. Nothing else is reported about an unknown field or its content.
 */
export function strictErrorsInOrder(text: string, unknownFields: readonly string[]): readonly string[] {
  const unknown = new Set(unknownFields);
  const errors = new BoundedErrorList();
  /** The depth of the unknown field that is being skipped. */
  let skippedDepth = Infinity;
  forEachField(text, (path, isDuplicate, depth) => {
    if (errors.isFull || depth > skippedDepth) return;
    const isUnknown = path.length <= orderedPathLengthMax && unknown.has(path);
    skippedDepth = isUnknown ? depth : Infinity;
    if (isUnknown) errors.add(unknownFieldError(path));
    else if (isDuplicate) errors.add(duplicateFieldError(path));
  });
  return [...new Set([...errors.list, ...unknownFields.map(unknownFieldError)])];
}
