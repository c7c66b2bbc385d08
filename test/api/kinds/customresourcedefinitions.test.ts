import { describe } from 'vitest';

import { customResourceDefinitions } from '../../../src/api/kinds/customresourcedefinitions.ts';
import { testKind } from './kind-cases.ts';
import type { Snippet } from './kind-cases.ts';

/**
 * Returns a CRD for `foos` with one version that has `schema`. `version` and `spec` add or override fields.
 */
function foos(schema: Snippet, version: Snippet = {}, spec: Snippet = {}): Snippet {
  const openAPIV3Schema = schema;
  return {
    metadata: { name: 'foos.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'foos', kind: 'Foo' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema }, ...version }],
      ...spec,
    },
  };
}

/** Returns a CRD whose schema has a single field `a` with the given schema. */
const withA = (a: Snippet): Snippet => foos({ type: 'object', properties: { a } });
const schema = 'spec.validation.openAPIV3Schema';
const text = { type: 'string' };
const rule = (source: string, more: Snippet = {}): Snippet => ({
  'x-kubernetes-validations': [{ rule: source, ...more }],
});

describe('customresourcedefinitions', () => {
  testKind(customResourceDefinitions, {
    defaults: [
      [
        foos({ type: 'object' }),
        {
          spec: {
            names: { plural: 'foos', singular: 'foo', kind: 'Foo', listKind: 'FooList' },
            conversion: { strategy: 'None' },
          },
          status: { storedVersions: ['v1'] },
        },
      ],
    ],
    accepts: [
      withA({ ...text, default: 'x' }),
      withA({ 'x-kubernetes-int-or-string': true, anyOf: [{ type: 'integer' }, { type: 'string' }] }),
      withA({ type: 'array', items: text, 'x-kubernetes-list-type': 'set' }),
      withA({ ...text, ...rule("self.startsWith('a')") }),
      withA({ type: 'integer', ...rule('self == oldSelf') }),
      withA({ type: 'object', properties: { b: text }, anyOf: [{ required: ['b'] }] }),
      foos({ type: 'object' }, {}, { preserveUnknownFields: false }),
    ],
    rejects: [
      [
        { ...foos({ type: 'object' }), metadata: { name: 'bars.example.com' } },
        'metadata.name: Invalid value: "bars.example.com": must be spec.names.plural+"."+spec.group',
      ],
      [
        foos({ type: 'object' }, { storage: false }),
        'spec.versions: Invalid value: [{"Name":"v1","Served":true,"Storage":false,"Deprecated":false,"DeprecationWarning":null,"Schema":null,"Subresources":null,"AdditionalPrinterColumns":null,"SelectableFields":null}]: must have exactly one version marked as storage version',
        'status.storedVersions: Invalid value: null: must have at least one stored version',
      ],
      [foos({ type: 'string' }), `${schema}.type: Invalid value: "string": must be object at the root`],
      [
        foos({ type: 'object' }, { schema: undefined }),
        'spec.versions[0].schema.openAPIV3Schema: Required value',
      ],
      [
        withA({}),
        `${schema}.properties[a].type: Required value: must not be empty for specified object fields`,
      ],
      [withA({ type: 'array' }), `${schema}.properties[a].items: Required value: must be specified`],
      [
        withA({ type: 'foo' }),
        `${schema}.properties[a].type: Unsupported value: "foo": supported values: "array", "boolean", "integer", "number", "object", "string"`,
      ],
      [
        withA({ ...text, default: 1 }),
        `${schema}.properties[a].default: Invalid value: "integer":  in body must be of type string: "integer"`,
      ],
      [
        withA({ ...text, pattern: '(' }),
        `${schema}.properties[a].pattern: Invalid value: "(": must be a valid regular expression, but isn't: error parsing regexp: missing closing ): \`(\``,
      ],
      [
        foos({ type: 'object', anyOf: [{ required: ['b'], properties: { b: {} } }] }),
        `${schema}.properties[b]: Required value: because it is defined in ${schema}.anyOf[0].properties[b]`,
      ],
      [
        withA({
          type: 'array',
          items: { type: 'object', properties: { n: text } },
          'x-kubernetes-list-type': 'map',
          'x-kubernetes-list-map-keys': ['n'],
        }),
        `${schema}.properties[a].items.properties[n].default: Required value: this property is in x-kubernetes-list-map-keys, so it must have a default or be a required property`,
      ],
      [
        withA({ ...text, ...rule('self.foo') }),
        `${schema}.properties[a].x-kubernetes-validations[0].rule: Invalid value: {"Rule":"self.foo","Message":"","MessageExpression":"","Reason":null,"FieldPath":"","OptionalOldSelf":null}: compilation failed: ERROR: <input>:1:5: type 'string' does not support field selection...`,
      ],
      [
        withA({ ...text, ...rule('self') }),
        `${schema}.properties[a].x-kubernetes-validations[0].rule: Invalid value: ...`,
      ],
      [
        withA({ type: 'array', items: text, ...rule("self.all(x, self.all(y, x != 'a' + y))") }),
        `${schema}.properties[a].x-kubernetes-validations[0].rule: Forbidden: estimated rule cost exceeds budget by factor of more than 100x (try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)`,
        `${schema}.properties[a].x-kubernetes-validations[0].rule: Forbidden: contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema`,
        `${schema}: Forbidden: x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema exceeds budget by factor of more than 100x (try...`,
      ],
      [
        withA({ type: 'array', maxItems: 9, items: { ...text, maxLength: 9, ...rule('self == oldSelf') } }),
        `${schema}.properties[a].items.x-kubernetes-validations[0].rule: Invalid value: "self == oldSelf": oldSelf cannot be used on the uncorrelatable portion of the schema within ${schema}.properties[a]`,
      ],
      [
        foos({ type: 'object' }, { additionalPrinterColumns: [{ name: '', type: 'foo', jsonPath: 'x' }] }),
        'spec.additionalPrinterColumns[0].name: Required value',
        'spec.additionalPrinterColumns[0].type: Invalid value: "foo": must be one of boolean,date,integer,number,string',
        'spec.additionalPrinterColumns[0].JSONPath: Invalid value: "x": must be a simple json path starting with .',
      ],
      [
        foos({ type: 'object' }, { selectableFields: [{ jsonPath: '.spec.nosuch' }] }),
        'spec.selectableFields[0].jsonPath: Invalid value: ".spec.nosuch": is an invalid path: does not refer to a valid field',
      ],
      [
        foos({ type: 'object' }, {}, { conversion: { strategy: 'Webhook' } }),
        'spec.conversion.webhookClientConfig: Required value: required when strategy is set to Webhook',
        'spec.conversion.conversionReviewVersions: Required value',
      ],
      [
        foos({ type: 'object' }, {}, { preserveUnknownFields: true }),
        'spec.preserveUnknownFields: Invalid value: true: cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead',
      ],
    ],
    changes: [
      [foos({ type: 'object' }), withA(text)],
      [
        foos({ type: 'object' }),
        foos({ type: 'object' }, { name: 'v2' }),
        'status.storedVersions[0]: Invalid value: "v1": missing from spec.versions; v1 was previously a storage version...',
      ],
    ],
  });
});

describe('validation rules on untyped fields', () => {
  const anything = { 'x-kubernetes-preserve-unknown-fields': true };
  const error = `${schema}.properties[a].x-kubernetes-validations: Internal error: internal error: failed to construct type information...`;
  testKind(customResourceDefinitions, {
    accepts: [withA({ type: 'object', ...anything, ...rule('true') })],
    rejects: [
      [withA({ ...anything, ...rule('true') }), error],
      [withA({ type: 'array', items: anything, ...rule('true') }), error],
    ],
  });
});

describe('defaults are checked against validation rules', () => {
  const one = (source: string, more?: Snippet): Snippet => ({
    type: 'integer',
    default: 1,
    ...rule(source, more),
  });
  const failed = (field: string, source: string, value = 1): string =>
    `${schema}.properties[a].${field}: Invalid value: ${value}: failed rule: ${source}`;
  const holding = (b: Snippet, value: Snippet): Snippet =>
    withA({ type: 'object', properties: { b }, default: value });
  testKind(customResourceDefinitions, {
    accepts: [withA(one('self == oldSelf')), holding(one('self > 0'), { b: 2 })],
    rejects: [
      [withA(one('self > oldSelf')), failed('default', 'self > oldSelf')],
      [withA(one('oldSelf.hasValue()', { optionalOldSelf: true })), failed('default', 'oldSelf.hasValue()')],
      [holding(one('self > 0'), { b: 0 }), failed('default.b', 'self > 0', 0)],
      [holding(one('self > 1'), { b: 2 }), failed('properties[b].default', 'self > 1')],
      [withA({ type: 'array', items: one('self > 1') }), failed('items.default', 'self > 1')],
    ],
  });
});

describe('new validation rules are compiled in strict mode', () => {
  const error = `${schema}.properties[a].x-kubernetes-validations[0].rule: Invalid value: ...`;
  testKind(customResourceDefinitions, {
    rejects: [
      [withA({ ...text, maxLength: 9, ...rule("'%d'.format([self]) != ''") }), error],
      [withA({ ...text, ...rule("int('a') > 0") }), error],
    ],
  });
});
