import { afterEach, expect, it, vi } from 'vitest';

import { definitionOf, groupOf } from './generated-definitions.ts';
import { DefinitionDeduplicator } from '../../../src/api/custom/deduplicator.ts';
import { resourceOf } from '../../../src/api/custom/custom-resource.ts';
import { hasCondition } from '../../../src/api/custom/definition.ts';
import { customResourceDefinitions } from '../../../src/api/kinds/customresourcedefinitions.ts';
import { ValueCodec } from '../../../src/apiserver/storage/stored-value.ts';
import { Harness } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

afterEach(() => vi.restoreAllMocks());

it('decodes stored definitions in slices at startup, and omits none from discovery meanwhile', async () => {
  const first = await Harness.start();
  const largest = [9, 19, 29, 39, 49, 59];
  for (const index of largest) await first.must('POST', definitions, definitionOf(index));
  await settle();
  await first.server.stop();

  // On this clock, decoding a definition takes 20 ms.
  const decodings = vi.spyOn(DefinitionDeduplicator.prototype, 'deduplicate').mock.calls;
  const platform = testPlatform(2);
  Object.assign(platform.clock, { monotonicMillis: () => decodings.length * 20, cpuMillis: () => 0 });
  const second = new Harness({ etcd: first.etcd, platform });
  await second.server.start();
  while (decodings.length === 0) await new Promise((resolve) => setImmediate(resolve));
  expect(decodings.length).toBeLessThan(largest.length);
  const { groups } = (await second.get('/apis')).json;
  expect(groups.map(({ name }) => name)).toEqual(expect.arrayContaining(largest.map(groupOf)));
});

it('leaves the status of a large definition to the server that received it, unless that one fails', async () => {
  const first = await Harness.start();
  const second = await Harness.start({ etcd: first.etcd, platform: testPlatform(2) });
  const isEstablished = async (index: number): Promise<boolean> => {
    await settle();
    return hasCondition(
      (await second.get(`${definitions}/${definitionOf(index).metadata.name}`)).json,
      'Established',
    );
  };
  await first.must('POST', definitions, definitionOf(5));
  expect(await isEstablished(5)).toBe(true);

  // A server stores a definition and then fails.
  const orphan = await first.must('POST', `${definitions}?dryRun=All`, definitionOf(6));
  await first.server.stop();
  const key = `${customResourceDefinitions.storagePrefix}/${orphan.metadata.name}`;
  await first.etcd.put({ key, value: new TextEncoder().encode(JSON.stringify(orphan)) });
  expect(await isEstablished(6)).toBe(false);
  await second.platform.clock.advance(3000);
  expect(await isEstablished(6)).toBe(true);
});

it('compiles a schema on first use', () => {
  const definition = definitionOf(0);
  const read = vi.fn(() => ({}));
  Object.defineProperty(definition.spec.versions[0].schema.openAPIV3Schema, 'properties', { get: read });
  const resource = resourceOf(definition, 'v1');
  expect(read).not.toHaveBeenCalled();
  expect(resource.schema).toBe(resource.schema);
  expect(read).toHaveBeenCalled();
});

it('shares the spec among the revisions of a definition until it changes', () => {
  const codec = new ValueCodec(customResourceDefinitions, 'application/json');
  const specOf = (index: number) =>
    codec.decode(codec.encode({ ...definitionOf(index), metadata: { uid: 'same' } }), 1).spec;
  expect(specOf(0)).toBe(specOf(0));
  expect(specOf(1)).toEqual(definitionOf(1).spec);
});
