import { describe, expect, it, onTestFinished } from 'vitest';

import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { ApiServerProcess } from './apiserver-process.ts';
import { EtcdProcess, type Flavour } from './etcd-process.ts';
import { base64, etcdctlOk, eventually, gateway, run, runDrydock } from './etcd-tools.ts';

const containers = [{ name: 'main', image: 'nginx' }];
const labels = { app: 'web' };
const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
/** The objects to create, by the path of their collection. */
const objects = {
  '/api/v1/namespaces': {},
  '/api/v1/namespaces/shop/configmaps': { data: { text: 'é'.repeat(100_000) } },
  '/api/v1/namespaces/shop/secrets': { data: { key: base64('\0\x01') } },
  '/api/v1/namespaces/shop/serviceaccounts': { metadata: { name: 'default' } },
  '/api/v1/namespaces/shop/pods': { spec: { containers } },
  '/api/v1/namespaces/shop/services': { spec: { ports: [{ port: 80 }] } },
  // An event has a lease.
  '/api/v1/namespaces/shop/events': { involvedObject: { kind: 'Pod', namespace: 'shop', name: 'shop' } },
  '/apis/apps/v1/namespaces/shop/deployments': {
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  },
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions': {
    metadata: { name: 'ships.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'ships', kind: 'Ship' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  },
  '/apis/example.com/v1/ships': { apiVersion: 'example.com/v1', kind: 'Ship', spec: { tons: 5 } },
};

async function readStore(store: EtcdProcess) {
  const { kvs, header } = await gateway(store, '/v3/kv/range', {
    key: base64('\0'),
    range_end: base64('\0'),
  });
  return { kvs, revision: header.revision, hash: (await gateway(store, '/v3/maintenance/hashkv', {})).hash };
}

describe('the state of kube-apiserver', requires('kubernetes', 'etcd', 'etcdctl', 'etcdutl'), () => {
  it('moves from etcd to drydock and back with every object intact', { timeout: 600_000 }, async () => {
    let store = await EtcdProcess.start({ flavour: 'etcd' });
    const stores = [store];
    const options = () => ({ flavour: 'kubernetes', flags: [`--etcd-servers=${store.clientUrl}`] }) as const;
    const server = await ApiServerProcess.start(options());
    onTestFinished(async () => {
      await server.close();
      for (const one of stores) await one.close();
    });
    const listAll = () =>
      eventually('all lists', () =>
        Promise.all(
          [...Object.keys(objects), '/apis/rbac.authorization.k8s.io/v1/clusterroles'].map(
            async (path) => (await server.requestOk('GET', path)).items,
          ),
        ),
      );

    async function moveTo(flavour: Flavour): Promise<void> {
      const listed = await listAll();
      await server.stop();
      const stored = await readStore(store);
      expect(stored.kvs.length).toBeGreaterThan(150);
      const file = server.path(`for-${flavour}.db`);
      await etcdctlOk(store, 'snapshot', 'save', file);
      const dataDirectory = server.path(flavour);
      const args = ['snapshot', 'restore', file, '--data-dir', dataDirectory];
      const { code, output } = await (flavour === 'etcd'
        ? run(findTool('etcdutl'), args)
        : runDrydock(['etcd', ...args]));
      expect(code, output).toBe(0);
      store = await EtcdProcess.start({ flavour, dataDirectory });
      stores.push(store);
      expect(await eventually('the gateway', () => readStore(store))).toEqual(stored);
      await server.replace(options());
      expect(await listAll()).toEqual(listed);
      await server.requestOk('POST', '/api/v1/namespaces/shop/configmaps', {
        metadata: { name: `on-${flavour}` },
      });
    }

    for (const [path, object] of Object.entries(objects))
      await eventually(path, () => server.requestOk('POST', path, { metadata: { name: 'shop' }, ...object }));
    await moveTo('drydock');
    await moveTo('etcd');
  });
});
