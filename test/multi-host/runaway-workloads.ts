/** Workloads that take a host's disk or PIDs, on servers that also run pods and have default settings. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { pods, statefulSets } from '../../src/client/resources.ts';
import { kubectl as kubectlOn, succeed } from './host-commands.ts';
import { TestCluster, Writer } from './test-cluster.ts';

const namespace = 'default';
const hostPids = 600;
const patiently = { timeout: 60_000, interval: 1000 };
const poll = (read) => expect.poll(read, patiently);
/** Takes all space at once, and then whatever becomes free. */
const fill = (file) =>
  `fallocate -l 2G ${file}; exec perl -e 'open F, ">>${file}"; while (1) { syswrite F, "x" x 1024 or select undef, undef, undef, 0.005 }'`;
/** Needs a new process for each call. */
const server = `$s = IO::Socket::INET->new(LocalPort => 8080, Listen => 9);
while ($c = $s->accept) { $pid = fork // next; if (!$pid) { print $c "ok\\n"; exit } close $c; wait }`;

export function testRunawayWorkloads(names: readonly string[]): void {
  let hosts, first, cluster, client;

  const kubectl = (...args) => succeed(kubectlOn(first, ...args));
  const status = async () => (await cluster.run(first, 'status')).stdout;
  const get = (name) => client.resource(pods).get(name, namespace);
  const containerOf = (command, more = {}) => ({ name: 'main', image: 'host', command, ...more });
  const create = (name, nodeName, command) =>
    client.resource(pods).create({
      metadata: { name, namespace },
      spec: { nodeName, terminationGracePeriodSeconds: 1, containers: [containerOf(command)] },
    });
  const expectBystanders = async () => {
    for (const name of names)
      expect((await get(`quiet-${name}`)).status).toMatchObject({
        phase: 'Running',
        containerStatuses: [{ restartCount: 0, ready: true }],
      });
  };

  beforeAll(async () => {
    hosts = await TestHosts.create(names, { diskMegabytes: 512 });
    [first] = hosts.all;
    cluster = new TestCluster(first);
    for (const host of hosts.all) await cluster.startServer(host, ['--agent']);
    client = cluster.client(...hosts.all).withTimeout(30_000);
    const quiet = [
      'sh',
      '-c',
      'head -c 50000 /dev/zero >/tmp/small; exec perl -MIO::Socket::INET -e "$0"',
      server,
    ];
    // Admission rejects pods until the namespace has its service account.
    await vi.waitFor(() => kubectl('get', 'serviceaccount', 'default'), patiently);
    await vi.waitFor(() => kubectl('wait', '--for=condition=Ready', 'nodes', ...names), patiently);
    for (const name of names) await create(`quiet-${name}`, name, quiet);
    await kubectl('wait', '--for=condition=Ready', 'pods', '--all', '--timeout=120s');
  }, 300_000);

  afterAll(() => hosts?.close());

  it('keeps PIDs for the host and for other pods, and deletes the pod that takes the rest', async () => {
    const limit = first
      .cgroupDirectories()
      .map((directory) => join(directory, 'pids.max'))
      .find((path) => existsSync(path));
    writeFileSync(limit, String(hostPids));
    const script =
      '$SIG{TERM} = "IGNORE"; while (1) { $pid = fork; sleep 3600 if defined $pid && !$pid; sleep 1 if !defined $pid }';
    await poll(() =>
      succeed(first.run('sh', ['-c', 'cat $(find /sys/fs/cgroup -path "*/kubepods/pids.max")'])),
    ).toBe('450');
    await create('forker', first.name, ['perl', '-e', script]);
    await poll(status).toMatch(
      /Pod default\/forker: it uses 22\d of the 225 .*\n.*kubectl patch pod forker -n default/,
    );
    const { podIP } = (await get(`quiet-${first.name}`)).status;
    const calls = `for i in $(seq 50); do cat </dev/tcp/${podIP}/8080; done`;
    expect((await succeed(first.run('bash', ['-c', calls]))).split('\n')).toEqual(Array(50).fill('ok'));
    await kubectl('delete', 'pod', 'forker', '--timeout=60s');
    writeFileSync(limit, 'max');
    await expectBystanders();
  });

  it('stops the pods that fill the disks, restarts on a full disk, and frees it when they are deleted', async () => {
    const labels = { app: 'filler' };
    const volumeMounts = [{ name: 'data', mountPath: '/data' }];
    const spread = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } };
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '100Mi' } } };
    const lastPieces = ['server', 'agent'].map(
      (role) => `/var/lib/drydock/${role}/reserved-space/ballast-29`,
    );
    await poll(() =>
      hosts.all.every((host) => lastPieces.every((path) => existsSync(host.pathOf(path)))),
    ).toBe(true);
    const writer = new Writer(client, 'during');
    await client.resource(statefulSets).create({
      metadata: { name: 'filler', namespace },
      spec: {
        replicas: names.length,
        podManagementPolicy: 'Parallel',
        selector: { matchLabels: labels },
        template: {
          metadata: { labels },
          spec: {
            affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [spread] } },
            containers: [containerOf(['sh', '-c', fill('/data/all')], { volumeMounts })],
          },
        },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    });
    const remedy =
      /PersistentVolumeClaim default\/data-filler-\d: its pods are stopped.*\n.*enlarge the disk/g;
    await poll(async () => (await status()).match(remedy)?.length).toBe(names.length);
    await poll(() => kubectl('get', 'pods', '-l', 'app=filler', '-o', 'jsonpath={..phase}')).toBe(
      names.map(() => 'Pending').join(' '),
    );
    await writer.progress(20);

    // A program of the host, which no kubelet stops, takes all space that the restarting processes release.
    const hog = first.start('sh', ['-c', fill('/var/lib/hog')]);
    await cluster.processOf(first).stop();
    await cluster.startServer(first, ['--agent']);
    await cluster.processOf(first).waitForOutput('kubelet started', 60_000);
    await writer.progress(200, 60_000);
    await poll(status).toMatch(
      /evicting a pod would not help; the largest directories are \S+\/volumes\/pvc-/,
    );
    await poll(async () => (await status()).match(remedy)?.length).toBe(names.length);
    expect((await writer.stop()).lost).toEqual([]);
    await expectBystanders();

    await kubectl('delete', 'statefulset', 'filler');
    await kubectl('delete', 'pvc', '--all', '--timeout=60s');
    await poll(() => kubectl('get', 'pv', '-o', 'name')).toBe('');
    await hog.stop();
    await succeed(first.run('rm', ['/var/lib/hog']));
    await poll(status).not.toContain('disk usage');
    await expectBystanders();
  });
}
