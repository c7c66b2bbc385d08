import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';

import { describe, expect, it, onTestFinished } from 'vitest';

import { ApiServerProcess } from '../e2e/apiserver-process.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';

const provider = (type: string, name: string, bytes: number) => ({
  [type]: { keys: [{ name, secret: randomBytes(bytes).toString('base64') }] },
});
const [cbc, gcm, box] = [
  provider('aescbc', 'a', 16),
  provider('aesgcm', 'b', 32),
  provider('secretbox', 'c', 32),
];

/** Each collection, with the store key and the encryption prefix of its objects. */
const collections = [
  ['/api/v1/namespaces/default/secrets', 'secrets/default', 'k8s:enc:aescbc:v1:a:'],
  ['/api/v1/namespaces/default/configmaps', 'configmaps/default', 'k8s:enc:aesgcm:v1:b:'],
  ['/apis/example.com/v1/widgets', 'example.com/widgets', 'k8s:enc:secretbox:v1:c:'],
  ['/apis/coordination.k8s.io/v1/namespaces/default/leases', 'leases/default', 'k8s:enc:aesgcm:v1:b:'],
] as const;

const widgets = {
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Cluster',
    names: { plural: 'widgets', kind: 'Widget' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
  },
};

describe('--encryption-provider-config', requires('kubernetes'), () => {
  it(
    'shares encrypted data with kube-apiserver in both directions, and reloads',
    { timeout: 180_000 },
    async () => {
      let file = '';
      const configure = (forSecrets: object[]) => {
        const resources = [
          { resources: ['secrets'], providers: forSecrets },
          { resources: ['*.example.com'], providers: [box] },
          { resources: ['*.*'], providers: [gcm] },
        ];
        const header = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' };
        writeFileSync(file, JSON.stringify({ ...header, resources }));
      };
      // AES-GCM authenticates the key with its prefix. The first server leaves its data under the default one.
      const server = await ApiServerProcess.start();
      onTestFinished(() => server.close());
      file = server.path('encryption.json');
      configure([cbc]);
      const flags = [
        `--encryption-provider-config=${file}`,
        '--encryption-provider-config-automatic-reload',
        '--etcd-prefix=/lab',
      ];
      const stored = (directory: string, name: string) => server.readStored(`/lab/${directory}/${name}`);
      const written = new Map<string, unknown>();
      const readAll = async () => {
        for (const [path, object] of written)
          expect(await server.requestOk('GET', path), path).toEqual(object);
      };

      for (const flavour of ['drydock', 'kubernetes'] as const) {
        await server.replace({ flavour, flags });
        if (flavour === 'drydock')
          await server.requestOk('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', widgets);
        await eventually(
          'widgets are served',
          30_000,
          async () => (await server.request('GET', collections[2][0])).status === 200,
        );
        await readAll();
        for (const [path, directory, prefix] of collections) {
          const type = path.endsWith('widgets') ? { apiVersion: 'example.com/v1', kind: 'Widget' } : {};
          const metadata = { name: flavour, annotations: { note: 'confidential' } };
          written.set(`${path}/${flavour}`, await server.requestOk('POST', path, { ...type, metadata }));
          const value = await stored(directory, flavour);
          expect(value.slice(0, prefix.length)).toBe(prefix);
          expect(value).not.toContain('confidential');
        }
      }
      await server.replace({ flavour: 'drydock', flags });
      await readAll();

      writeFileSync(file, 'resources: [');
      await eventually('the invalid file is reported', 30_000, async () =>
        server.output.includes('keeping the previous one'),
      );
      await readAll();
      configure([box, cbc]);
      await eventually('the file is reloaded', 30_000, async () =>
        server.output.includes('reloaded credential files'),
      );
      const path = `${collections[0][0]}/drydock`;
      await server.requestOk('PUT', path, written.get(path));
      expect(await stored('secrets/default', 'drydock')).toMatch(/^k8s:enc:secretbox:v1:c:/);
    },
  );
});
