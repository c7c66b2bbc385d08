import * as fc from 'fast-check';
import { RE2JS } from 're2js';
import { expect, it } from 'vitest';

import { compileRegex } from '../../../src/api/cel/regex.ts';
import { propertyRuns } from '../../thorough.ts';

const atoms =
  String.raw`a b K 😀 \n . (?s:.) [ab] [^a] \w \pL [^\s\S] ^ $ (?m:^) (?m:$) \b \B (?i:k) (?:)`.split(' ');
const { pattern } = fc.letrec<{ pattern: string }>((tie) => ({
  pattern: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(...atoms),
    fc.tuple(tie('pattern'), fc.constantFrom('', '', '|'), tie('pattern')).map((parts) => parts.join('')),
    fc
      .tuple(tie('pattern'), fc.constantFrom('', '*', '+', '?', '*?', '{2}', '{0,2}'))
      .map(([inner, count]) => `(${inner})${count}`),
  ),
}));
const text = fc.string({
  unit: fc.constantFrom('a', 'b', 'k', 'K', '\u212a', '😀', '\n', ' '),
  maxLength: 4,
});

it('matches the same inputs as the search of RE2JS', async () => {
  await fc.assert(
    fc.property(pattern, fc.array(text, { minLength: 10 }), (source, texts) => {
      const [ours, theirs] = [compileRegex(source), RE2JS.compile(source)];
      expect(texts.map((one) => ours.test(one))).toEqual(texts.map((one) => theirs.matcher(one).find()));
    }),
    { numRuns: propertyRuns(500) },
  );
});
