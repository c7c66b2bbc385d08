import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { describe, expect, it } from 'vitest';

import { Harness, pod, pods, testAdmission } from '../../apiserver/harness.ts';
import { honoured } from './honoured.ts';
import { fieldsOf, honouredKeys, refusalsOf, refusedKeys } from './refused.ts';

const kinds = ['Pod', 'Service', 'PersistentVolumeClaim'];

/** Returns the identifiers and strings of a file or directory, without comments and the lists of refusals. */
function wordsIn(source: string): ReadonlySet<string> {
  const path = fileURLToPath(new URL(`../../../src/${source}`, import.meta.url));
  const files = path.endsWith('.ts')
    ? [path]
    : readdirSync(path, { recursive: true }).map((name) => `${path}/${name}`);
  const code = files
    .filter((file) => file.endsWith('.ts') && !file.endsWith('/unsupported.ts'))
    .map((file) => readFileSync(file, 'utf8').replaceAll(/^\s*(\/\/|\/?\*).*$/gm, ''));
  return new Set(code.join('\n').match(/\w+/g));
}

describe('the classes of fields', () => {
  it.each(kinds)('cover the spec of a %s', (kind) => {
    const unclassed = fieldsOf(kind).filter(({ key }) => !honouredKeys.has(key) && !refusedKeys.has(key));
    expect(
      unclassed.map(({ path }) => path),
      'add each field to honoured.ts or refused.ts',
    ).toEqual([]);
  });

  it('name only fields of the schema', () => {
    const known = new Set(kinds.flatMap(fieldsOf).map(({ key }) => key));
    expect([...honouredKeys, ...refusedKeys].filter((key) => !known.has(key))).toEqual([]);
  });

  it('name code that mentions each honoured field', () => {
    const sources = new Set(honoured.map(([, , source]) => source));
    const wordsBySource = new Map([...sources].map((source) => [source, wordsIn(source)]));
    const unread = honoured.flatMap(([struct, fields, source]) => {
      const words = wordsBySource.get(source)!;
      return fields
        .split(' ')
        .filter((field) => !words.has(field))
        .map((field) => `${struct}.${field} in ${source}`);
    });
    expect(unread).toEqual([]);
  });
});

describe('UnsupportedFields', () => {
  const start = () => Harness.start({ admission: { ...testAdmission, enable: ['UnsupportedFields'] } });
  const metadata = { name: 'x' };

  it.each(kinds)('warns about every refused field of a %s', async (kind) => {
    const h = await start();
    const collection = `/api/v1/namespaces/default/${kind.toLowerCase()}s?dryRun=All`;
    for (const { path, spec } of refusalsOf(kind)) {
      const { headers } = await h.call('POST', collection, { metadata, spec });
      expect(headers['warning'] ?? '').toContain(`"${path}: `);
    }
  });

  const template = { spec: { volumes: [{ name: 'a' }, { name: 'b', iscsi: {} }] } };
  it.each([
    ['/apis/apps/v1/namespaces/default/daemonsets', { template }, 'spec.template.spec.volumes[1].iscsi: '],
    ['/apis/batch/v1/namespaces/default/cronjobs', { jobTemplate: { spec: { template } } }, 'mount iscsi'],
    [
      '/apis/apps/v1/namespaces/default/statefulsets',
      { volumeClaimTemplates: [{ spec: { resources: { limits: { storage: '1Gi' } } } }] },
      'spec.volumeClaimTemplates[0].spec.resources.limits: ',
    ],
    ['/api/v1/persistentvolumes', { iscsi: {} }, 'spec.iscsi: drydock nodes cannot mount iscsi volumes'],
    ['/api/v1/persistentvolumes', { local: {}, mountOptions: ['ro', 'noexec'] }, 'other than ro are ignored'],
  ])('warns in %s', async (path, spec, warning) => {
    const h = await start();
    expect((await h.call('POST', path, { metadata, spec })).headers['warning']).toContain(warning);
  });

  it('warns about coredns-custom', async () => {
    const h = await start();
    const body = {
      metadata: { name: 'coredns-custom' },
      data: { 'lan.server': 'lan { forward . 192.0.2.1 }' },
    };
    const { headers } = await h.call('POST', '/api/v1/namespaces/kube-system/configmaps', body);
    expect(headers['warning']).toContain('is unused, because the built-in DNS server is not CoreDNS: move');
  });

  it('warns only about the unsupported values that a write introduces', async () => {
    const h = await start();
    const spec = {
      containers: [{ name: 'c', image: 'i', securityContext: { windowsOptions: {} } }],
      hostUsers: true,
      securityContext: { supplementalGroupsPolicy: 'Merge' },
      volumes: [{ name: 'v', emptyDir: { medium: 'Memory' } }],
    };
    const ephemeralContainers = [
      { name: 'e', image: 'i', securityContext: { windowsOptions: { runAsUserName: 'u' } } },
    ];
    const responses = [
      await h.call('POST', pods, pod('p', { spec })),
      await h.patch(`${pods}/p/ephemeralcontainers`, { spec: { ephemeralContainers } }),
      await h.patch(`${pods}/p`, { metadata: { labels: { a: 'b' } } }),
    ];
    expect(responses.map(({ status, headers }) => [status, headers['warning']])).toEqual([
      [201, undefined],
      [200, expect.stringContaining('windowsOptions: ignored')],
      [200, undefined],
    ]);
  });
});
