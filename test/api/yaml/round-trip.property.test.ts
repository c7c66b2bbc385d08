import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parse } from 'yaml';

import { parseYaml } from '../../../src/api/yaml/document.ts';
import { formatYaml } from '../../../src/api/yaml/format.ts';
import { readYaml } from '../../../src/api/yaml/request-body.ts';
import { propertyRuns } from '../../thorough.ts';

const piece = fc.constantFrom(
  ...'a yes n on null 0644 0o7 0b1 1_0 1e999 .inf << --- ... __proto__ 2001-01-01'.split(' '),
  ...':-?#,[]{}&*!|>\'"%@\\~  \t\n\n\n\r\0\x85\xa0\u2028\ufeffé😀',
  ': ',
  ':\n',
  '- ',
  'k'.repeat(1030),
);
const text = fc.string({ unit: piece, maxLength: 5 });
// Adding zero turns -0 into 0. Larger numbers would be read as bigints.
const number = fc.double({ min: -1e15, max: 1e15, noNaN: true }).map((each) => each + 0);
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(text, text, number, fc.constantFrom(true, false, null)),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(text, tie('value'), { maxKeys: 3, noNullPrototype: true }),
  ),
}));

it('every reader returns the value that was written, in every layout', async () => {
  await fc.assert(
    fc.property(value, fc.boolean(), fc.nat(5), (given, isKubernetesStyle, inlineDepth) => {
      const written = formatYaml(given, { isKubernetesStyle, isInline: (depth) => depth >= inlineDepth });
      expect(readYaml(written).value).toEqual({ value: given, duplicates: [] });
      for (const dialect of ['kubernetes', 'scenario', 'core'])
        expect(parseYaml(written, dialect)).toEqual(given);
      expect(parse(written)).toEqual(given);
    }),
    { numRuns: propertyRuns(200) },
  );
});

it('a request of any text gives a value or an error, and never an exception', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: piece, maxLength: 12 }), (body) => {
      const read = readYaml(body);
      if (read.ok) expect(readYaml(formatYaml(read.value.value)).value.value).toEqual(read.value.value);
      else expect(read.error).toMatch(/^(yaml|json): /);
    }),
    { numRuns: propertyRuns(1000) },
  );
});
