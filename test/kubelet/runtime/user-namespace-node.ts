/** Runs parts of an agent for user-namespace.system.test.ts, and prints what it observes as JSON. */

import { execFile } from 'node:child_process';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { promisify } from 'node:util';

import { Informers } from '../../../src/client/shared-informer.ts';
import { openAgentNetwork, openLeftoverNetwork } from '../../../src/cluster/agent/network.ts';
import { chooseProxyMode } from '../../../src/cluster/agent/proxy-mode.ts';
import { dnsConditionType } from '../../../src/kubelet/node/dns-health.ts';
import { LayerTools } from '../../../src/kubelet/runtime/images/layer-tools.ts';
import { unpackLayer } from '../../../src/kubelet/runtime/images/layer-unpacker.ts';
import { chooseIsolation } from '../../../src/kubelet/runtime/isolation/choose-isolation.ts';
import { ProcessError } from '../../../src/platform/errors.ts';
import { OsDatagrams } from '../../../src/platform/os/net/os-datagrams.ts';
import { osNamespaceSockets } from '../../../src/platform/os/net/os-namespace-sockets.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { FakeApiClient } from '../fake-api-client.ts';
import { openEmbedded } from './embedded.ts';
import { execOutput } from './exec-output.ts';
import { tar } from './image-archive.ts';

const [part, variant] = process.argv.slice(2);
const directory = '/run/node';
const toolPath = process.env['PATH'];
const warnings: string[] = [];
const warn = (message: string) => void warnings.push(message);
const logger = { debug() {}, info() {}, warn, error: warn, with: () => logger };
const platform = createOsPlatform({ hostname: 'local', logger });
const messageOf = (error: Error) => error.message;
const shell = async (script: string) => (await promisify(execFile)('sh', ['-c', script])).stdout;

async function unpack(name: string, uid: number) {
  const files = [
    { path: 'owned', uid },
    { path: 'device', type: '3', device: [1, 3] },
  ];
  writeFileSync(`/run/${name}.tar`, tar(files));
  const tools = new LayerTools(platform, { toolPath, isRoot: true });
  await unpackLayer({ ...platform, tools }, `/run/${name}.tar`, `/run/${name}`, []);
  return statSync(`/run/${name}/owned`).uid;
}

async function observeRuntime() {
  const { isolation } = await chooseIsolation(platform, { directory, toolPath, level: variant });
  const prepare = isolation.prepare.bind(isolation);
  isolation.prepare = (plan) => prepare({ ...plan, user: plan.config.imageUser ?? plan.user });
  const runtime = await openEmbedded({ platform, directory, programPath: toolPath }, undefined, isolation);
  let pods = 0;
  const start = async (script: string, config = {}, pod = {}) => {
    const uid = `pod-${pods++}`;
    const sandbox = await runtime.runPodSandbox({ namespace: 'default', name: uid, uid, ...pod });
    const base = { name: 'main', attempt: 0, image: 'host', environment: {}, workingDirectory: '/' };
    const id = await runtime.createContainer(sandbox, { ...base, command: ['sh', '-c', script], ...config });
    await runtime.startContainer(id);
    return id;
  };
  const finish = async (script: string, pod = {}) => {
    const id = await start(script, {}, pod);
    while ((await runtime.containerStatus(id)).state !== 'Exited') await platform.clock.sleep(20);
    return await runtime.containerStatus(id);
  };
  const identify = async (config: object) => {
    const id = await start('exec sleep 60', config);
    const { stdout } = await execOutput(runtime, id, ['id', '-u']);
    return stdout.trim();
  };
  const users = {
    root: await identify({}).catch(messageOf),
    image: await identify({ imageUser: '65532' }).catch(messageOf),
    nonRoot: await identify({ imageUser: '65532', security: { mustNotBeRoot: true } }).catch(messageOf),
    high: await identify({ imageUser: '100000' }).catch(messageOf),
    group: await identify({ security: { supplementalGroups: [1000] } }).catch(messageOf),
  };
  const { message: chown = 'succeeded' } = await finish('touch /tmp/file && chown 101 /tmp/file');
  await finish('setsid sleep 61 & sleep 0.1', { host: { pid: true } });
  const orphans = await shell('grep -lsP "^sleep\\x0061" /proc/[0-9]*/cmdline || :');
  const isMeasured = (await runtime.containerStats()).some(({ workingSetBytes }) => workingSetBytes > 0);
  const layers = [await unpack('low', 101), await unpack('high', 100_000).catch(messageOf)];
  return { users, chown, orphans, isMeasured, layers, expectsCgroups: isolation.expectsCgroups, warnings };
}

async function observeNetwork() {
  const spawn = platform.processes.spawn.bind(platform.processes);
  platform.processes.spawn = (spec) =>
    variant === 'without nft' && spec.command.includes('nft')
      ? Promise.reject(new ProcessError('ENOENT', 'cannot start nft'))
      : spawn(spec);
  await shell(`ip link add eth0 type veth peer name peer0 && ip address add 192.0.2.1/24 dev eth0 &&
    ip link set lo up && ip link set eth0 up && ip link set peer0 up`);
  const client = new FakeApiClient();
  // This node qualifies as a peer for DNS failover.
  client.put('nodes', {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'two' },
    spec: { podCIDR: '10.244.1.0/24' },
    status: {
      addresses: [{ type: 'InternalIP', address: '192.0.2.2' }],
      conditions: [{ type: dnsConditionType, status: 'False' }],
    },
  });
  const settings = { podCidr: '10.244.0.0/24', serviceCidr: '10.96.0.0/16', podNetwork: 'cluster' };
  const node = {
    nodeName: 'one',
    nodeAddress: '192.0.2.1',
    client,
    informers: new Informers(client, platform),
  };
  const network = await openAgentNetwork(
    platform,
    { ...settings, ...node },
    {
      dataDirectory: directory,
      proxyMode: await chooseProxyMode(platform, {
        ...settings,
        choice: 'auto',
        weakest: 'userspace-bridge',
      }),
      datagrams: new OsDatagrams(),
      upstreamDnsServers: () => [],
      socketsIn: (path) => osNamespaceSockets(path, toolPath),
    },
  );
  const stop = new AbortController();
  const tasks = Promise.all([
    node.informers.run(stop.signal),
    ...network.tasks.map((task) => task(stop.signal)),
  ]);
  await new Promise((resolve) => createServer((_request, out) => out.end('hello')).listen(8080, resolve));
  const endpoints = [{ ip: '192.0.2.1', port: 8080 }];
  const externalAccess = { nodePort: 30_080, ips: [], endpoints };
  const rule = { key: 'web', service: 'web', clusterIP: '10.96.0.7', port: 80, protocol: 'TCP' };
  await network.backend.apply({ set: [{ ...rule, endpoints, externalAccess }], removed: [] });
  const { namespacePath } = await network.pods.attach('pod', []);
  const inPod = (command: string) => shell(`nsenter --net=${namespacePath} ${command}`);
  const observed = {
    service: await inPod('busybox timeout 20 wget -qO- 10.96.0.7'),
    nodePort: await inPod('busybox timeout 20 wget -qO- 192.0.2.1:30080'),
    pingGroups: await inPod('cat /proc/sys/net/ipv4/ping_group_range'),
    hostPort: await network.pods
      .attach('other', [{ protocol: 'TCP', hostPort: 81, containerPort: 80 }])
      .then(() => 'opened', messageOf),
  };
  while (!(await shell('ip route')).includes('10.244.1.0/24')) await platform.clock.sleep(20);
  stop.abort();
  await tasks;
  await (await openLeftoverNetwork(platform, settings)).remove();
  const isRemoved =
    !existsSync('/sys/class/net/drydock0') && !readFileSync('/proc/net/fib_trie', 'utf8').includes('10.96.');
  return { ...observed, isRemoved, warnings };
}

console.log(JSON.stringify(part === 'runtime' ? await observeRuntime() : await observeNetwork()));
// The namespaces end with this process, and the containers with them.
process.exit(0);
