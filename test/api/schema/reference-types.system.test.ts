import { expect, it } from 'vitest';

import { isKnownType, structNamed } from '../../../src/api/schema/library.ts';
import { describeRecordedRequests, recordedJson } from '../recorded.ts';

/** The types that the schema language has as scalars or variants instead of structs. */
const isStruct = (name, { fields, js }) =>
  fields !== undefined &&
  js === undefined &&
  !/^(Quantity|IntOrString|(Micro)?Time|Duration|FieldsV1|RawExtension)$/.test(name);

describeRecordedRequests('the generated schema', () => {
  it("has every field of an independent description of Kubernetes' types", () => {
    let compared = 0;
    for (const [groupVersion, { types }] of Object.entries(recordedJson('types.json'))) {
      for (const [name, type] of Object.entries(types)) {
        if (!isStruct(name, type) || !isKnownType(`${groupVersion}.${name}`)) continue;
        const { byName } = structNamed(`${groupVersion}.${name}`);
        for (const { n, t, p, o, oz, ps, pk, lk } of type.fields.filter(({ inl }) => inl !== 1)) {
          expect.soft(byName.get(n), `${groupVersion}.${name}.${n}`).toMatchObject({
            pointer: t.startsWith('*'),
            omitEmpty: o === 1,
            omitZero: oz === 1,
            ...(p && { number: p[0] }),
            ...(ps && { patchStrategies: ps.split(',') }),
            ...(pk && { patchMergeKey: pk }),
            ...(lk && { type: { listMapKeys: lk } }),
          });
          compared++;
        }
      }
    }
    expect(compared).toBeGreaterThan(2000);
  });
});
