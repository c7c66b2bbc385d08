/** The words of an input that are not credentials, because it uses them as names or offers them as choices. */

import { readDocument } from '../../src/api/yaml/document.ts';
import { stringsAt } from './fields.ts';
import { namePartsMax } from './plain-words.ts';
import type { Sources } from './template-location.ts';

/** The fields of a schema that limit a value to certain words. */
export const choiceFields = /^(?:enum|const|pattern|rule)$/;
const comparison = /\b(?:eq|ne|has|list)\s[^\n}]*/g;

export class PublicWords {
  readonly #words = new Set<string>();

  has(word: string): boolean {
    return this.#words.has(word);
  }

  /** Adds each sequence of parts, because a chart builds a name such as `shop-read-only` from several values. */
  add(text: string): void {
    for (const word of text.split(/\s+/)) {
      const parts = [...word.matchAll(/[\p{L}\p{N}]+/gu)];
      for (const [i, first] of parts.entries())
        for (const last of parts.slice(i, i + namePartsMax))
          this.#words.add(word.slice(first.index, last.index + last[0].length));
    }
  }

  /** Adds the choices of a chart's schema, and the texts with which its templates compare values. */
  addChart(sources: Sources): void {
    for (const [file, text] of Object.entries(sources)) {
      if (file.endsWith('values.schema.json')) {
        const schema = readDocument(text, 'core');
        for (const choice of schema.ok ? stringsAt(schema.value.value, choiceFields) : []) this.add(choice);
      } else {
        const actions = text.match(/\{\{[^\n}]*/g) ?? [];
        for (const operands of actions.flatMap((action) => action.match(comparison) ?? []))
          for (const literal of operands.match(/"[^"]*"/g) ?? []) this.add(literal);
      }
    }
  }
}
