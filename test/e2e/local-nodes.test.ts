/** The nodes of a local cluster: their files, their use of the machine, and their ports. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { describe, expect, it, onTestFinished } from 'vitest';

import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { runDrydock } from './etcd-tools.ts';
import { bootUserMachine } from './user-machine.ts';

const mebibyte = 2 ** 20;

const prelude = `data=~/.local/share/drydock/clusters/dev; export KUBECONFIG=$data/kubeconfig
eventually() { local end=$((SECONDS + 60)); until "$@"; do ((SECONDS < end)) || return 1; sleep 0.5; done; }
on() { kubectl exec $1 -- sh -ec "$2"; }`;

const apply = (...items) =>
  `echo '${JSON.stringify({ apiVersion: 'v1', kind: 'List', items })}' | kubectl apply -f - >&2`;

/** `volumes` has the source of each mount path. The pod serves its name on port 8080. */
function pod(name, node, volumes = {}, container = {}) {
  const entries = Object.entries(volumes).map(([mountPath, source], i) => ({
    name: `v${i}`,
    mountPath,
    source,
  }));
  const command = ['sh', '-c', `echo ${name} >/tmp/index.html; exec httpd -f -p 8080 -h /tmp`];
  const volumeMounts = entries.map(({ source: { subPath }, ...mount }) => ({ ...mount, subPath }));
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': node },
    terminationGracePeriodSeconds: 0,
    containers: [{ name: 'c', image: 'app:1', command, volumeMounts, ...container }],
    volumes: entries.map(({ name, source }) => ({ name, ...source, subPath: undefined })),
  };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { app: name } }, spec };
}

const balancer = (name, app, port) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { type: 'LoadBalancer', selector: { app }, ports: [{ port, targetPort: 8080 }] },
});

const hostPath = (path) => ({ hostPath: { path, type: 'DirectoryOrCreate' } });

const file = (mounts) =>
  `echo '${JSON.stringify({
    cluster: { servers: 1, agents: [{ capacity: { memory: '1Gi' } }, {}] },
    publish: ['8081:80', '8082:default/c:81', '8083:hostPort:81'],
    mounts,
  })}' >cluster.yaml`;

const needs = requires('rootless-tools', 'busybox', 'kubectl', 'helm', 'workloads');

describe('the nodes of a local cluster', { ...needs, timeout: 600_000 }, () => {
  it('have their own files, use and ports, and share only mounts and claims', async () => {
    const machine = await bootUserMachine();
    const run = (script) => machine(`${prelude}\n${script}`);
    const mounts = [
      { source: 'src', target: '/src' },
      { source: 'read only', target: '/mnt/read only', 'read-only': true },
    ];
    const own = Object.fromEntries(
      ['/mnt', '/var', '/tmp', '/home', '/opt', ''].map((parent, i) => [
        `/own/${i}`,
        hostPath(`${parent}/x`),
      ]),
    );
    const common = {
      ...own,
      '/claim': { persistentVolumeClaim: { claimName: 'many' } },
      '/node': hostPath('/'),
    };
    const claim = { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Mi' } } };
    const asUser = {
      runAsUser: 4321,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    };
    const ports = (hostPort) => ({ ports: [{ containerPort: 8080, hostPort }] });
    await run(`mkdir -p src/sub 'read only' app/{bin,etc}; echo secret >secret; cp /bin/busybox app/bin
for name in sh httpd cat id touch ls; do ln -s busybox app/bin/$name; done
echo 'dev:x:4321:1000::/:/bin/sh' >app/etc/passwd
${file(mounts)}; drydock local create dev --config cluster.yaml >&2
drydock image build app --tag app:1 --env PATH=/bin --cluster dev >&2
${apply(
  { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'many' }, spec: claim },
  pod('one', 'agent-1', common),
  pod('two', 'agent-2', common),
  pod(
    'user',
    'agent-2',
    { '/sub': { ...hostPath('/src'), subPath: 'sub' } },
    { securityContext: asUser, ...ports(81) },
  ),
)}
kubectl wait --for condition=Ready --timeout 90s pod --all >&2`);

    const files = await run(`on one 'for i in /own/* /claim; do echo one >$i/file; done'
on two 'ls /own/*/file 2>&- || cat /claim/file'
on one "cd /node$data; ls . hosts; cat cluster.json; ! ls /node$HOME/secret"
on one '! touch "/node/mnt/read only/file" 2>&1'`);
    expect(files).toBe(
      'one\n.:\nagent-1\ncluster.json\nhosts\nvolumes\n\nhosts:\nagent-1\n' +
        'touch: /node/mnt/read only/file: Read-only file system\n',
    );

    const owners = await run(`on one 'touch /node/src/of-root'; on user 'touch /sub/of-user; id -u; id -g'
stat -c %u:%g src/of-root src/sub/of-user
node -e 'require("fs").watch("src", (_, name) => { console.log(name); process.exit(); })' & watcher=$!
changed() { on two 'touch /node/src/watched'; ! kill -0 $watcher; }; eventually changed`);
    expect(owners).toBe('4321\n1000\n4321:4321\n4321:4321\nwatched\n');

    const pages =
      await run(`${apply(balancer('a', 'one', 80), balancer('b', 'two', 80), balancer('c', 'two', 81))}
for address in 127.0.0.1:8081 127.0.0.2:18080 127.0.0.1:8082 127.0.0.1:8083; do eventually curl -sfm 2 $address; done`);
    expect(pages).toBe('one\ntwo\ntwo\nuser\n');
    const [{ ports: listed }] = JSON.parse(await run('drydock local list dev --json'));
    expect(
      listed
        .filter(({ type }) => type !== 'NodePort')
        .map(({ service, address }) => `${service} ${address}`)
        .toSorted(),
    ).toEqual([
      'default/a 127.0.0.1:8081',
      'default/b 127.0.0.2:18080',
      'default/c 127.0.0.1:8082',
      'default/user 127.0.0.1:8083',
    ]);

    const summaries = await run(`summary() { kubectl get --raw /api/v1/nodes/$1/proxy/stats/summary; }
echo [; summary agent-1; echo ,; summary agent-2; echo ,
kubectl exec one -- sh -c 'busybox head -c 200000000 /dev/zero | { busybox tail -c 200000000; } | { busybox head -c 1; touch /tmp/full; busybox sleep 20; }' >/dev/null 2>&1 &
eventually on one 'ls /tmp/full >&2'; summary agent-1; echo ,; summary agent-2; echo ]; kill $!`);
    const [first, second, grown, same] = JSON.parse(summaries).map(({ node }) => node.memory);
    expect(first.workingSetBytes + first.availableBytes).toBe(1024 * mebibyte);
    expect(grown.workingSetBytes - first.workingSetBytes).toBeGreaterThan(150 * mebibyte);
    expect(same.workingSetBytes - second.workingSetBytes).toBeLessThan(50 * mebibyte);

    // `one` has the mounts within the node's root, and `user` has a subPath. Neither container restarts.
    const replaced = await run(`has() { [ "$(on $1 "cat '$2'" 2>&-)" = $3 ]; }
mv src src.old; mkdir -p src/sub; echo moved >src/sub/a; eventually has user /sub/a moved
mkdir -p new/sub; echo deleted >new/sub/a; rm -r src; mv new src
eventually has user /sub/a deleted; eventually has one /node/src/sub/a deleted
rmdir 'read only'; drydock local list dev | grep -c 'is missing'
mkdir 'read only'; echo new >'read only/a'; eventually has one '/node/mnt/read only/a' new
on one '! touch "/node/mnt/read only/file" 2>&-'
rm -r src; mv src.old src; eventually on user 'ls /sub/of-user'
kubectl get pods -o 'jsonpath={..restartCount}'; drydock local list dev | grep -c 'was replaced' || :`);
    expect(replaced).toBe('2\n/sub/of-user\n0 0 00\n');

    for (const target of ['/var', '/etc/app', '/run', '$HOME']) {
      const refusal =
        await run(`${file([{ source: 'src', target: 'TARGET' }])}; sed -i "s,TARGET,${target}," cluster.yaml
! drydock local start dev 2>&1`);
      expect(refusal).toMatch(/invalid target \S+ of a mount: the node needs its/);
    }
    const kept = await run(`${file(mounts)}; drydock local stop dev --node agent-1 --force >&2
drydock local start dev --node agent-1 >&2; eventually on one 'cat /own/*/file'
drydock local delete dev >&2; test ! -e $data; ls src`);
    expect(kept).toBe(`${'one\n'.repeat(6)}of-root\nsub\nwatched\n`);
  });

  it('limit their pods to the declared CPUs where they have cgroups', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-nodes-'));
    const flags = ['--data-dir', join(directory, 'cluster')];
    onTestFinished(async () => {
      await runDrydock(['local', 'delete', ...flags], { millisMax: 120_000 });
      rmSync(directory, { recursive: true, force: true });
    });
    const [config, manifest] = ['cluster.yaml', 'pod.json'].map((name) => join(directory, name));
    writeFileSync(config, 'cluster: {servers: 1, agents: [{capacity: {cpu: 500m, memory: 1Gi}}]}');
    const created = await runDrydock(['local', 'create', ...flags, '--config', config], {
      millisMax: 120_000,
    });
    expect(created.code, created.output).toBe(0);
    const kubectl = async (...args) => {
      const kubeconfig = ['--kubeconfig', join(flags[1], 'kubeconfig')];
      return (await promisify(execFile)(findTool('kubectl'), [...kubeconfig, ...args])).stdout;
    };
    // Its limit exceeds the node's, which cgroup v1 would reject.
    const resources = { requests: { cpu: '100m' }, limits: { cpu: '2' } };
    const container = { image: 'host', command: ['sleep', '600'], resources };
    writeFileSync(
      manifest,
      JSON.stringify(pod('p', 'agent-1', { '/cgroup': hostPath('/sys/fs/cgroup') }, container)),
    );
    await kubectl('apply', '-f', manifest);
    await kubectl('wait', '--for=condition=Ready', '--timeout=60s', 'pod/p');
    const script = `cd /cgroup; cat kubepods/cpu.max kubepods/memory.max 2>&- ||
cat cpu/kubepods/cpu.cfs_quota_us memory/kubepods/memory.limit_in_bytes`;
    expect(await kubectl('exec', 'p', '--', 'sh', '-c', script)).toMatch(/^50000( 100000)?\n1073741824\n$/);
    const { node } = JSON.parse(await kubectl('get', '--raw', '/api/v1/nodes/agent-1/proxy/stats/summary'));
    expect(node.memory.workingSetBytes + node.memory.availableBytes).toBe(1024 * mebibyte);
    expect(node.cpu.usageCoreNanoSeconds).toBeGreaterThan(0);
  });
});
