import { describe, expect, it } from 'vitest';

import { withExtensionSchemas } from '../../src/api/openapi/extension-schemas.ts';

describe('the OpenAPI v2 document of an extension API server', () => {
  const ref = (name: string) => ({ $ref: `#/definitions/${name}` });
  const metadata = { type: 'object', properties: { name: { type: 'string' } } };
  const own = {
    swagger: '2.0',
    paths: { '/apis/apps/v1/deployments': { get: ref('Status') } },
    definitions: {
      ObjectMeta: metadata,
      Status: { type: 'object', properties: { code: ref('ObjectMeta') } },
    },
  };

  it('is merged with its referenced definitions, which are renamed on conflict', () => {
    const document = {
      parameters: { pretty: { name: 'pretty', in: 'query' } },
      paths: {
        '/apis/lab.example.com/v1/': { get: ref('List') },
        '/apis/lab.example.com/v1/pots': { get: ref('Pot'), parameters: [{ $ref: '#/parameters/pretty' }] },
        '/apis/lab.example.com/v10/pots': { get: ref('Other') },
        '/version': { get: ref('Other') },
      },
      definitions: {
        List: { items: [ref('Pot')] },
        // Covers a reference cycle, a definition identical to a local one, and one that conflicts with a
        // local name.
        Pot: { properties: { lid: ref('Pot'), metadata: ref('ObjectMeta'), status: ref('Status') } },
        ObjectMeta: metadata,
        Status: { type: 'string' },
        Other: {},
      },
    };
    expect(withExtensionSchemas(own, [{ group: 'lab.example.com', version: 'v1', document }])).toEqual({
      swagger: '2.0',
      paths: {
        ...own.paths,
        '/apis/lab.example.com/v1/': { get: ref('List') },
        '/apis/lab.example.com/v1/pots': { get: ref('Pot'), parameters: [{ name: 'pretty', in: 'query' }] },
      },
      definitions: {
        ...own.definitions,
        List: { items: [ref('Pot')] },
        Pot: { properties: { lid: ref('Pot'), metadata: ref('ObjectMeta'), status: ref('Status_v2') } },
        Status_v2: { type: 'string' },
      },
    });
  });

  it('is tolerated when malformed', () => {
    const place = { group: 'lab.example.com', version: 'v1' };
    const odd = { paths: { '/apis/lab.example.com/v1/pots': ref('nowhere') }, definitions: 3 };
    const { paths } = withExtensionSchemas(own, [
      { ...place, document: odd },
      { ...place, document: {} },
    ]);
    expect(Object.keys(paths as object)).toHaveLength(2);
  });
});

it('merges very long lists from an extension API server', () => {
  const paths = { '/apis/lab.example.com/v1/': { enum: Array.from({ length: 200_000 }, () => 1) } };
  const merged = withExtensionSchemas({}, [{ group: 'lab.example.com', version: 'v1', document: { paths } }]);
  expect(Object.keys(merged['paths'] as object)).toEqual(Object.keys(paths));
});
