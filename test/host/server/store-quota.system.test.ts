import { join } from 'node:path';
import { expect, it, onTestFailed, onTestFinished, vi } from 'vitest';

import { createApiClient } from '../../../src/client/http-api-client.ts';
import {
  configMaps,
  events,
  leases,
  namespaces,
  pods,
  serviceAccounts,
  statefulSets,
} from '../../../src/client/resources.ts';
import { loadTlsMaterial } from '../../../src/platform/os/net/tls.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { Workspace } from '../../upgrade/builds.ts';

/** No other test uses this port and the next. */
const port = 18_734;
const namespace = 'default';
const polling = { timeout: 120_000, interval: 200 };
const noSpace = 'etcdserver: mvcc: database space exceeded';

it(
  'a server enforces its quota, and recovers after deletions or with a larger one',
  { timeout: 480_000 },
  async () => {
    const workspace = new Workspace();
    onTestFailed(() => workspace.printLogs());
    onTestFinished(() => workspace.close());
    const start = (mebibytes: number) => {
      const addresses = `--advertise-address 127.0.0.1 --bind-address 127.0.0.1 --port ${port} --peer-port ${port + 1}`;
      const command = `server --data-dir s --failover fast ${addresses} --etcd-quota-backend-bytes ${mebibytes * 2 ** 20}`;
      workspace.start('s', 'current', ...command.split(' '));
      return vi.waitFor(async () => {
        const tls = await loadTlsMaterial(join(workspace.directory, 's/pki/admin'));
        const options = { servers: [{ host: '127.0.0.1', port }], tls: 'mutual', userAgent: 'test' };
        const started = createApiClient(createOsPlatform({ hostname: 'test', tls }), options);
        await started.resource(serviceAccounts).get('default', namespace);
        return started;
      }, polling);
    };
    const client = await start(16);
    const maps = client.resource(configMaps);
    let [created, deleted] = [0, 0];
    const create = async () => {
      await maps.create({ metadata: { name: `m${created}` }, data: { a: 'x'.repeat(1e6) } }, namespace);
      created++;
    };
    /** The store may be full of old revisions at first, so this continues until the objects alone fill it. */
    const fill = () =>
      vi.waitFor(
        async () => {
          await expect(create()).rejects.toThrow(noSpace);
          expect(created - deleted).toBeGreaterThan(15);
        },
        { ...polling, interval: 100 },
      );

    await create();
    for (let i = 0; i < 20; i++)
      await maps.patch('m0', { data: { b: `${i}` } }, { type: 'merge', namespace });

    await fill();
    await workspace.stop('s');
    await start(16);
    await expect(create()).rejects.toThrow(noSpace);
    // A full store still has a leader of the controllers.
    const renewal = async () =>
      (await client.resource(leases).get('kube-controller-manager', 'kube-system')).spec.renewTime;
    const before = await renewal();
    await vi.waitFor(async () => expect(await renewal()).not.toBe(before), polling);
    while (deleted < 3) await maps.delete(`m${deleted++}`, { namespace });
    await vi.waitFor(create, polling);
    // The controllers work again.
    await client.resource(namespaces).create({ metadata: { name: 'after' } });
    await vi.waitFor(() => client.resource(serviceAccounts).get('default', 'after'), polling);

    const labels = { app: 'db' };
    const template = { metadata: { labels }, spec: { containers: [{ name: 'db', image: 'db' }] } };
    const set = { metadata: { name: 'db' }, spec: { selector: { matchLabels: labels }, template } };
    await client.resource(statefulSets).create(set, namespace);
    const findPod = () => vi.waitFor(() => client.resource(pods).get('db-0', namespace), polling);
    const { uid } = (await findPod()).metadata;
    const flood = async (resource, body) => {
      for (;;)
        await client.resource(resource).create({ metadata: { generateName: 'a' }, ...body }, namespace);
    };
    const event = { involvedObject: { namespace }, message: 'x'.repeat(10_000) };
    await expect(flood(events, event)).rejects.toThrow('no room for more Events');
    for (const bytes of [1e6, 10_000, 1])
      await expect(flood(configMaps, { data: { a: 'x'.repeat(bytes) } })).rejects.toThrow(noSpace);
    // This takes the space that the deletion frees.
    await maps.patch(`m${deleted}`, { data: { c: 'x'.repeat(30_000) } }, { type: 'merge', namespace });
    await client.resource(pods).delete('db-0', { namespace, gracePeriodSeconds: 0 });
    await vi.waitFor(async () => expect((await findPod()).metadata.uid).not.toBe(uid), polling);
    await workspace.stop('s');
    await start(32);
    await vi.waitFor(create, polling);
  },
);
