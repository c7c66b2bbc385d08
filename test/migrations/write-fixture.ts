/**
 * Lets a release write its fixture. As root, after `.ci/build-release COMMIT`:
 *
 *     node test/migrations/write-fixture.ts COMMIT
 *
 * The release runs on a test host and from a neutral path, so that the data names nothing of this machine.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, realpathSync, writeFileSync } from 'node:fs';
import { release as kernelVersion } from 'node:os';
import { join } from 'node:path';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { assert, must } from '../../src/base/assert.ts';
import { root } from '../ci/projects.ts';
import { eventually } from '../e2e/etcd-tools.ts';
import { toolCache } from '../tools.ts';
import {
  baselineFlags,
  compactedRevision,
  FixtureHost,
  fixtureOf,
  fixturesDirectory,
  greeting,
  hostName,
  inDefault,
  lease,
  localClusterFlags,
  password,
  paths,
  readObjects,
  readStore,
  saveStoreSnapshot,
  type Send,
} from './fixture-host.ts';

const commit = must(process.argv[2], 'specify a commit of .ci/released-commits');
const release = realpathSync(join(toolCache, `release-${commit}`));
const image = 'stored:1';

/** The ballast of a full disk, and the copies of this machine's programs and directories, which an agent creates again. */
const excluded = [
  'reserved-space/*',
  'isolation/*tools/*',
  'isolation/*host/*',
  'named/hosts/*/hosts',
  'named/hosts/*/resolv.conf',
];
/** The release and its child processes run through this script, which hides this machine's kernel version from them. */
const node = '/var/lib/bin/node';
const preload = `import os from 'node:os'; import { syncBuiltinESMExports } from 'node:module';
os.release = () => '6.12.0'; syncBuiltinESMExports(); process.execPath = '${node}';`;
const nodeScript = `#!/bin/sh\nexec ${node}.real --import=/var/lib/bin/preload.mjs "$@"\n`;

async function supports(drydock: FixtureHost, command: string, subcommand: string): Promise<boolean> {
  const help = await drydock.run([command, '--help']).catch(() => '');
  return new RegExp(`^ +${subcommand}\\b`, 'm').test(help);
}

async function createObjects(api: Send): Promise<void> {
  const metadata = { name: 'stored' };
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await api('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await api(inDefault('secrets'), { metadata, data: { password: btoa(password) } });
  await api(inDefault('configmaps'), { metadata, data: { city: 'Zürich' } });
  await api(inDefault('services'), {
    metadata,
    spec: { selector: { app: 'stored' }, ports: [{ port: 80 }] },
  });
}

function createWidget(api: Send): Promise<unknown> {
  const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'stored' } };
  return api('/apis/example.com/v1/namespaces/default/widgets', { ...widget, spec: { size: 3 } });
}

/**
 * The pod `stored` prints the image's file, the Secret, and the number of its starts according to each of two volumes.
 * The pod `finished` leaves only its log.
 */
async function createPods(api: Send): Promise<void> {
  const metadata = { name: 'stored' };
  await api(inDefault('persistentvolumeclaims'), {
    metadata,
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
  });
  const script = `b=/tools/busybox; for v in claim scratch; do echo >>/$v/starts; done
echo "$($b cat /greeting), $($b cat /secret/password), $($b wc -l </claim/starts) $($b wc -l </scratch/starts)"
exec $b sleep 3600`;
  const volumes = [
    { name: 'tools', hostPath: { path: paths.tools } },
    { name: 'claim', persistentVolumeClaim: { claimName: 'stored' } },
    { name: 'scratch', emptyDir: {} },
    { name: 'secret', secret: { secretName: 'stored' } },
  ];
  const container = {
    name: 'main',
    image,
    imagePullPolicy: 'Never',
    command: ['/tools/busybox', 'sh', '-c', script],
    volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
  };
  await api(inDefault('pods'), {
    metadata,
    spec: { terminationGracePeriodSeconds: 1, containers: [container], volumes },
  });
  const command = ['/tools/busybox', 'cat', '/greeting'];
  await api(inDefault('pods'), {
    metadata: { name: 'finished' },
    spec: { restartPolicy: 'Never', containers: [{ ...container, command }], volumes },
  });
}

/** Records two decisions: one pod fits on the node, and the other does not. */
async function writeRecording(drydock: FixtureHost, api: Send): Promise<void> {
  const config = {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    profiles: [{ schedulerName: 'recorded' }],
  };
  writeFileSync(drydock.host.pathOf(paths.schedulerConfig), JSON.stringify(config));
  const scheduler = drydock.start(
    'scheduler',
    `--kubeconfig=${paths.server}/kubeconfig`,
    '--secure-port=0',
    '--leader-elect=false',
    `--config=${paths.schedulerConfig}`,
    `--recording=${paths.recording}`,
  );
  for (const [name, cpu] of Object.entries({ small: '1m', large: '10000' })) {
    const containers = [
      { name, image: 'absent:1', imagePullPolicy: 'Never', resources: { requests: { cpu } } },
    ];
    await api(inDefault('pods'), { metadata: { name }, spec: { schedulerName: 'recorded', containers } });
    await drydock.until(scheduler, `the decision for ${name}`, async () =>
      assert(drydock.read(paths.recording).includes(`"chosen","pod":"default/${name}"`), 'it is recorded'),
    );
  }
  await scheduler.stop();
}

async function writeCluster(drydock: FixtureHost) {
  const server = drydock.start('server');
  const api = await drydock.connectToApi();
  await drydock.until(server, 'the server', async () => {
    await api(inDefault('serviceaccounts/default'));
    drydock.read(`${paths.server}/agent-token`);
  });
  const token = drydock.read(`${paths.server}/agent-token`).trim();
  const agent = drydock.start('agent', '--server', `https://${drydock.host.address}:6443`, '--token', token);
  await drydock.until(agent, 'the node', () => api(`/api/v1/nodes/${hostName}/proxy/pods`));
  await drydock.shell(`mkdir /run/image; echo ${greeting} >/run/image/greeting`);
  await drydock.run(['image', 'build', '/run/image', '--tag', image, '--data-dir', paths.agent]);
  await createObjects(api);
  await drydock.until(server, 'the custom resource', () => createWidget(api));
  await createPods(api);
  await drydock.until(agent, 'the pods', async () => {
    const log = await api(inDefault('pods/stored/log'));
    assert(log === `${greeting}, ${password}, 1 1\n`, `unexpected log: ${log}`);
    assert((await api(inDefault('pods/finished'))).status.phase === 'Succeeded', 'the pod has finished');
  });
  await writeRecording(drydock, api);
  const isEncrypted = await supports(drydock, 'secrets-encrypt', 'rotate-keys');
  const hasRevocation = await supports(drydock, 'certs', 'revoke');
  if (isEncrypted) await drydock.run(['secrets-encrypt', 'rotate-keys']);
  if (hasRevocation) await drydock.run(['certs', 'revoke', '--user', 'kim']);
  if (await supports(drydock, 'certs', 'rotate-ca'))
    await drydock.run(['certs', 'rotate-ca', '--grace', '0', '--timeout', '300']);
  await drydock.run(['snapshot', 'save', paths.snapshot]);
  const objects = await readObjects(api);
  await agent.stop();
  await server.stop();
  // The release that introduced encryption also added the keys to snapshots.
  const serverToken = isEncrypted ? drydock.read(`${paths.server}/server-token`).trim() : undefined;
  return { objects, isEncrypted, hasRevocation, token: serverToken };
}

async function writeLocalCluster(drydock: FixtureHost) {
  await drydock.run(['init', ...localClusterFlags]);
  const server = drydock.start('server', '--data-dir', `${paths.localCluster}/server-1`);
  const agent = drydock.start('agent', '--data-dir', `${paths.localCluster}/agent-1`);
  const api = await drydock.connectToLocalCluster(paths.localCluster);
  await drydock.until(agent, 'the local node', () => api('/api/v1/nodes/agent-1/proxy/pods'));
  await createObjects(api);
  await drydock.until(server, 'the custom resource', () => createWidget(api));
  const objects = await readObjects(api);
  await agent.stop();
  await server.stop();
  return objects;
}

/** Writes a local cluster whose hosts run in namespaces. */
async function writeNamedCluster(drydock: FixtureHost) {
  if (!(await supports(drydock, 'local', 'create'))) return undefined;
  const directory = ['--data-dir', paths.namedCluster];
  await drydock.allowNestedHosts();
  const output = await drydock.run(['local', 'create', ...directory, '--servers', '1', '--agents', '1']);
  assert(
    drydock.read(`${paths.namedCluster}/cluster.json`).includes('"namespaces"'),
    `it uses no namespaces: ${output}`,
  );
  const api = await drydock.connectToLocalCluster(paths.namedCluster);
  await createObjects(api);
  await eventually('the custom resource', () => createWidget(api));
  const objects = await readObjects(api);
  await drydock.run(['local', 'stop', ...directory]);
  return objects;
}

/** Writes every kind of state that a member of `drydock etcd` stores. */
async function writeStore(drydock: FixtureHost) {
  // A small snapshot count leaves both a Raft snapshot and later log entries on disk.
  const member = drydock.start('etcd', '--data-dir', paths.store, '--snapshot-count=50', '--bcrypt-cost=4');
  const store = await drydock.connectToStore();
  const post = (path: string, body: unknown) => store(`/v3/${path}`, body);
  await drydock.until(member, 'the store', () => post('kv/range', { key: btoa('x') }));
  for (let i = 0; i < 120; i++)
    await post('kv/put', { key: btoa(`key/${i % 30}`), value: btoa(`value ${i}`) });
  const binary = Buffer.from(Array.from({ length: 200_000 }, (_, i) => i % 251)).toString('base64');
  await post('kv/put', { key: btoa('binary'), value: binary });
  await post('kv/deleterange', { key: btoa('key/0') });
  await post('kv/compaction', { revision: compactedRevision, physical: true });
  await post('lease/grant', { ID: lease, TTL: 3600 });
  await post('kv/put', { key: btoa('leased'), value: btoa('x'), lease });
  await post('auth/role/add', { name: 'reader' });
  await post('auth/role/grant', { name: 'reader', perm: { permType: 'READ', key: btoa('key/1') } });
  await post('auth/user/add', { name: 'alice', password });
  await post('auth/user/grant', { user: 'alice', role: 'reader' });
  const state = await readStore(store);
  const { members } = await post('cluster/member/list', {});
  writeFileSync(drydock.host.pathOf(paths.storeSnapshot), await saveStoreSnapshot(store));
  // After a crash, a later release also has to replay the write-ahead log.
  await member.stop('SIGKILL');
  return { state, members };
}

async function writeBaseline(drydock: FixtureHost): Promise<void> {
  const help = await drydock.run(['sim', 'test', '--help']).catch(() => '');
  if (!help.includes('--write-baseline')) return;
  copyFileSync(
    join(release, 'examples/outages/no-budget/faulty.yaml'),
    drydock.host.pathOf(paths.application),
  );
  await drydock.run([...baselineFlags, '--write-baseline', paths.baseline], 1);
}

async function archive(drydock: FixtureHost): Promise<void> {
  copyFileSync(
    join(fixturesDirectory, 'README.md'),
    drydock.host.pathOf('/var/lib/fixture/TEST-KEYS-ONLY.md'),
  );
  const directories = ['lib/drydock', 'lib/fixture', 'lib/host-records', 'log/pods', 'log/containers'];
  const tar = execFileSync(
    'tar',
    [
      ...'--create --sparse --xattrs --numeric-owner --sort=name --warning=no-file-ignored'.split(' '),
      ...excluded.map((pattern) => `--exclude=${pattern}`),
      `--directory=${join(drydock.host.pathOf('/var/lib'), '..')}`,
      ...directories.filter((name) => drydock.has(`/var/${name}`)),
    ],
    { maxBuffer: 1 << 30 },
  );
  for (const name of [root, release, process.execPath, kernelVersion()])
    assert(!tar.includes(name), `the fixture contains ${name}`);
  writeFileSync(fixtureOf(commit), execFileSync('xz', ['-9'], { input: tar, maxBuffer: 1 << 30 }));
}

const hosts = await TestHosts.create([hostName]);
try {
  const drydock = new FixtureHost(hosts.all[0]!, [node, '/var/lib/release/dist/program/cli/drydock.js']);
  await drydock.shell(`mkdir /var/lib/release /var/lib/bin /var/lib/fixture; touch ${node}.real
mount --bind ${release} /var/lib/release; mount --bind ${process.execPath} ${node}.real`);
  writeFileSync(drydock.host.pathOf('/var/lib/bin/preload.mjs'), preload);
  writeFileSync(drydock.host.pathOf(node), nodeScript, { mode: 0o755 });
  await drydock.installTools();
  const expected = {
    cluster: await writeCluster(drydock),
    localCluster: await writeLocalCluster(drydock),
    namedCluster: await writeNamedCluster(drydock),
    store: await writeStore(drydock),
  };
  await writeBaseline(drydock);
  writeFileSync(drydock.host.pathOf(paths.expected), JSON.stringify({ ...expected, writtenAt: new Date() }));
  await archive(drydock);
} finally {
  await hosts.close();
}
