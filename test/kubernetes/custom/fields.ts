import type { JsonMap } from '../../../src/api/formats/json.ts';
import { anything, embedded, integer, object, text } from '../../apiserver/custom-resources/odd-kind.ts';

const list = (items: JsonMap, more: JsonMap = {}): JsonMap => ({
  type: 'array',
  maxItems: 2,
  items,
  ...more,
});
const map = (additionalProperties: JsonMap): JsonMap => ({ type: 'object', additionalProperties });
const rule = (source: string, more: JsonMap = {}): JsonMap => ({
  'x-kubernetes-validations': [{ rule: source, ...more }],
});
const pair = { a: integer, b: { ...integer, default: 2 } };

/** One field for each schema feature. */
export const fields: Readonly<Record<string, JsonMap>> = {
  text: { ...text, minLength: 1, maxLength: 3, pattern: '^a' },
  choice: { ...text, nullable: true, enum: ['a'] },
  host: { ...text, format: 'hostname' },
  count: { ...integer, minimum: 1, maximum: 5, exclusiveMaximum: true },
  either: { 'x-kubernetes-int-or-string': true },
  anything,
  bare: { type: 'object' },
  open: object({ a: object({ a: integer }) }, anything),
  pair: object(pair, { required: ['a'], minProperties: 2 }),
  atom: object(pair, { 'x-kubernetes-map-type': 'atomic' }),
  map: map({ ...integer, default: 3 }),
  list: list(object(pair)),
  set: list(integer, { 'x-kubernetes-list-type': 'set' }),
  keyed: list(object(pair, { required: ['a'] }), {
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['a', 'b'],
  }),
  embedded,
  oneOf: object(pair, { oneOf: [{ required: ['a'] }, { properties: { b: { minimum: 5 } } }] }),
  allOf: { ...text, allOf: [{ minLength: 2 }, { not: { pattern: 'x' } }] },
  growing: { ...integer, ...rule('self >= oldSelf', { messageExpression: "'was %d'.format([oldSelf])" }) },
  first: { ...integer, ...rule('oldSelf.hasValue() || self == 1', { optionalOldSelf: true }) },
  ordered: object(pair, rule('self.a > self.b', { fieldPath: '.a', reason: 'FieldValueForbidden' })),
};

const pod = (metadata: unknown): JsonMap => ({ apiVersion: 'v1', kind: 'Pod', metadata });

/** The values that every field is tested with. */
export const values: readonly unknown[] = [
  [null, true, 0, 1, 5, '', 'a', 'my-host', 'a.example.com'],
  [[], [1], [2, 1], [1, 1], [null], [{ a: 1 }], [{ a: 2 }, { a: 1 }], [{ a: 1 }, { a: 1, b: 2 }]],
  [{}, { a: 1 }, { a: 7, b: 5 }, { b: 1 }, { a: null }, { a: { a: 1 } }, { a: { stray: 1 } }],
  [pod({ labels: { a: 'b' } }), pod({ creationTimestamp: null, stray: 1 }), pod({ name: 1 })],
].flat();
