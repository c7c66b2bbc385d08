import { describe, expect, it } from 'vitest';

import { startsWithMagic } from '../../../src/api/schema/protobuf-envelope.ts';
import { Harness } from '../harness.ts';
import { settle } from '../test-platform.ts';

const pods = '/api/v1/namespaces/default/pods';
const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', labels: { app: 'web' }, annotations: { note: 'ünïcode' } },
  spec: {
    containers: [
      {
        name: 'c',
        image: 'nginx',
        ports: [{ containerPort: 80 }],
        resources: { requests: { cpu: '100m' } },
        readinessProbe: { httpGet: { path: '/', port: 'http' } },
      },
    ],
  },
};

/**
 * A cluster can switch between encodings in both directions while servers with either setting share the
 * store.
 */
describe('stored values', () => {
  it('are read in both encodings, whichever one a server writes', async () => {
    const asProtobuf = await Harness.start({ storageMediaType: 'application/vnd.kubernetes.protobuf' });
    const asJson = await Harness.start({ etcd: asProtobuf.etcd });
    const created = await asProtobuf.must('POST', pods, pod);
    const key = '/registry/pods/default/web';
    const stored = async (): Promise<Uint8Array> =>
      (await asProtobuf.etcd.range({ key })).kvs[0]?.value ?? new Uint8Array();
    expect(startsWithMagic(await stored())).toBe(true);
    expect(await asJson.must('GET', `${pods}/web`)).toEqual(created);

    const patched = (await asJson.patch(`${pods}/web`, { metadata: { labels: { tier: 'front' } } })).json;
    expect(startsWithMagic(await stored())).toBe(false);
    await settle();
    expect(await asProtobuf.must('GET', `${pods}/web`)).toEqual(patched);
    expect((await asProtobuf.must('GET', pods))['items']).toEqual([withoutKind(patched)]);
    // A no-op update rewrites the value in the writer's encoding, which is how stores are migrated. It does
    // so only once.
    const touch = async (): Promise<number> => {
      await asProtobuf.patch(`${pods}/web`, { metadata: { labels: { tier: 'front' } } });
      return (await asProtobuf.etcd.range({ key })).kvs[0]!.modRevision;
    };
    const migrated = await touch();
    expect(startsWithMagic(await stored())).toBe(true);
    expect(await touch()).toBe(migrated);
  });
});

function withoutKind({ kind: _kind, apiVersion: _version, ...rest }: Record<string, unknown>) {
  return rest;
}
