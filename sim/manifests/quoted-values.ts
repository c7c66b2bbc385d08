/** Redacts the values that a change of a remedy quotes, such as `sets Secret db.stringData.password to a (was b)`. */

import { inlineText } from './merge.ts';

/** The positions at which inline YAML, or the text around it, starts a scalar. */
const scalarStart = / to |\(was |[:,] |\[/g;
const scalarEnd = /^(?:$|[,\]})]| \(was | ?[\]}])/;

/** Returns a function that redacts a change. `replacements` has each scalar that redaction has changed. */
export function changeRedactor(replacements: ReadonlyMap<unknown, unknown>): (change: string) => string {
  const forms = Array.from(replacements, (pair) => pair.map(inlineText) as [string, string]).toSorted(
    ([a], [b]) => b.length - a.length,
  );
  const redact = (text: string): string => {
    for (const { 0: opening, index } of text.matchAll(scalarStart)) {
      const [before, rest] = [text.slice(0, index + opening.length), text.slice(index + opening.length)];
      // A long value is cut off.
      const [shown = ''] = /^[^…]+(?=…)/.exec(rest) ?? [];
      for (const [form, replacement] of forms) {
        const isWhole = rest.startsWith(form) && scalarEnd.test(rest.slice(form.length));
        if (isWhole || (shown !== '' && form.startsWith(shown)))
          return before + replacement + redact(rest.slice(isWhole ? form.length : shown.length));
      }
    }
    return text;
  };
  return redact;
}
