import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, existsSync, fsyncSync, mkdtempSync, openSync, writeSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';

import { emptyBytes } from '../../base/bytes.ts';
import { readAll } from '../../client/server-pool.ts';
import { chooseIsolation } from '../../kubelet/runtime/isolation/choose-isolation.ts';
import type { IsolationProblems } from '../../kubelet/runtime/isolation/choose-isolation.ts';
import { probeLayerCount } from '../../kubelet/runtime/isolation/isolation-probe.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { NetworkCommands } from '../../linux/network-commands.ts';
import { probeNftables } from '../../cluster/agent/nftables-probe.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { DirectoryInUseError } from '../../platform/locked-directory.ts';
import { defaultDataDirectory, type HostRole } from '../data-directory.ts';
import { requireStopped } from '../server/server-files.ts';
import { tryBind } from '../ports.ts';
import { canWrite, temporaryPrefix } from '../temporary-directory.ts';
import { bundledRuntime, hostToolPath, readRunningIsolation } from '../runtime/node-runtime.ts';
import { checkOciRuntime } from '../runtime/oci-check.ts';
import { parseServerUrl } from '../../cluster/join/discovery.ts';
import { machineName } from '../machine-address.ts';
import type { CheckStatus, Finding } from './finding.ts';
import { checkFirewalls } from './firewall-check.ts';
import { findVxlanProblem } from './vxlan-check.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';

const megabyte = 1024 * 1024;
/** Maximum acceptable fsync latency. With slower fsyncs, the store has spurious leader elections. */
const fsyncMillisMax = 20;
/** Maximum clock skew. Certificates are backdated by five minutes, which this stays well within. */
const clockSkewSecondsMax = 60;

/** Runs the preflight checks on this host. With `serverUrl`, also checks that server's reachability and clock. */
export async function checkHost(serverUrl: string | undefined): Promise<readonly Finding[]> {
  return [
    ...checkMachine(),
    ...(await checkKernel()),
    ...(await checkIsolation()),
    ...checkImageTools(),
    ...(await checkFirewalls(serverUrl)),
    await checkVxlan(),
    ...(await checkPorts()),
    ...(serverUrl === undefined ? [] : [await checkClock(serverUrl)]),
  ];
}

function checkMachine(): readonly Finding[] {
  const memoryMegabytes = Math.round(totalmem() / megabyte);
  const syncMillis = measureFsyncMillis();
  return [
    finding(
      'memory',
      memoryMegabytes >= 512 ? 'good' : 'lacking',
      `${memoryMegabytes} MB`,
      'a server needs at least 512 MB',
    ),
    finding(
      'disk',
      syncMillis <= fsyncMillisMax ? 'good' : 'lacking',
      `${syncMillis.toFixed(1)} ms per fsync`,
      `the store needs fsyncs under ${fsyncMillisMax} ms: use a faster or dedicated disk`,
    ),
    finding(
      'root',
      process.getuid?.() === 0 ? 'good' : 'lacking',
      `user ${process.getuid?.() ?? '?'}`,
      'an agent starts only with --runtime and --proxy userspace: run it as root',
    ),
  ];
}

async function checkKernel(): Promise<readonly Finding[]> {
  const cgroups = existsSync('/sys/fs/cgroup/cgroup.controllers')
    ? 'version 2'
    : existsSync('/sys/fs/cgroup/memory')
      ? 'version 1'
      : '';
  // With version 1, systemd mounts the writable hierarchies on a read-only tmpfs.
  const isWritable = canWrite(cgroups === 'version 1' ? '/sys/fs/cgroup/memory' : '/sys/fs/cgroup');
  const sockets = ['/run/containerd/containerd.sock', '/run/k3s/containerd/containerd.sock'];
  const socket = sockets.find((path) => existsSync(path));
  return [
    checkNamespaces(),
    checkOverlay(),
    finding(
      'cgroups',
      cgroups !== '' && isWritable ? 'good' : 'lacking',
      cgroups === '' ? 'none' : `${cgroups}${isWritable ? '' : ', read-only'}`,
      'an agent starts only with --runtime, and enforces no limits: mount /sys/fs/cgroup writable for root',
    ),
    await checkNftables(),
    checkTool('ip', ['-brief', 'link'], 'iproute2', 'an agent starts only with --proxy userspace'),
    checkConntrack(),
    finding(
      'containerd',
      socket === undefined ? 'lacking' : 'good',
      socket === undefined ? 'not found' : `${socket}; the version of its runc was not checked`,
      "containerd is optional: pods will run in drydock's embedded runtime",
    ),
  ];
}

/** Runs `unshare`, in a user namespace if this process is not root. Returns the error, or undefined. */
function tryUnshared(args: readonly string[], cwd = '/'): string | undefined {
  const asRoot = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  const env = { PATH: hostToolPath() };
  const { status, stderr, error } = spawnSync('unshare', [...asRoot, ...args], {
    cwd,
    env,
    encoding: 'utf8',
  });
  return status === 0 ? undefined : (error?.message ?? stderr.split('\n', 1).join(''));
}

function checkNamespaces(): Finding {
  const problem = tryUnshared(['--pid', '--mount', '--net', '--ipc', '--uts', 'true']);
  return finding(
    'namespaces',
    problem === undefined ? 'good' : 'lacking',
    problem === undefined ? 'all' : `not available (${problem})`,
    'pods will not be isolated from each other: run as root, on a kernel with CONFIG_NAMESPACES',
  );
}

/** A mount loads the module on demand, and also tests the file system below it. */
function checkOverlay(): Finding {
  const directory = mkdtempSync(temporaryPrefix());
  const script = `mkdir lower upper work root
mount -n -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay root`;
  const problem = tryUnshared(['--mount', 'sh', '-ec', script], directory);
  removeTreeSync(directory);
  return finding(
    'overlay files',
    problem === undefined ? 'good' : 'lacking',
    problem === undefined ? 'available' : `not available (${problem})`,
    'images cannot share layers: run as root, on a kernel with CONFIG_OVERLAY_FS and a file system such as ext4',
  );
}

async function checkNftables(): Promise<Finding> {
  const commands = new NetworkCommands(createOsPlatform({ hostname: machineName() }));
  const problem = await probeNftables(commands, { needsBridge: true });
  const remedy = `an agent starts only with --proxy userspace: ${problem?.remedy}`;
  return finding('nft', problem === undefined ? 'good' : 'lacking', problem?.cause ?? 'works', remedy);
}

/** Lists the flows of a new namespace, because the host can have very many. */
function checkConntrack(): Finding {
  const consequence = 'UDP clients will keep sending to deleted pods';
  const installed = checkTool('conntrack', ['--version'], 'conntrack', consequence);
  const problem = installed.verdict === 'good' ? tryUnshared(['--net', 'conntrack', '-L']) : undefined;
  if (problem === undefined) return installed;
  const remedy = `${consequence}: run as root, on a kernel with CONFIG_NF_CT_NETLINK`;
  return finding('conntrack', 'lacking', `not usable (${problem})`, remedy);
}

/** Probes container isolation in the same way as an agent does at startup. */
async function checkIsolation(): Promise<readonly Finding[]> {
  const directory = mkdtempSync(temporaryPrefix());
  const platform = createOsPlatform({ hostname: machineName() });
  try {
    const toolPath = hostToolPath();
    const {
      isolation: found,
      rejections,
      problems,
    } = await chooseIsolation(platform, { directory, toolPath, bundledRuntime });
    const running = readRunningIsolation(defaultDataDirectory('agent'));
    const runtime = checkOciRuntime(running ?? found.description);
    return [
      finding(
        'isolation',
        found.level === 'oci' ? 'good' : 'lacking',
        `${found.level}: ${found.level === 'oci' ? (running ?? found.description) : found.description}`,
        `an agent starts only with --runtime ${found.level}: ${rejections.join('; ')}`,
      ),
      ...(runtime === undefined ? [] : [runtime]),
      ...(problems.preferredRuntime === undefined
        ? []
        : [finding('preferred OCI runtime', 'lacking', 'does not work', problems.preferredRuntime)]),
      finding(
        'seccomp',
        found.supportsSeccomp ? 'good' : 'lacking',
        found.supportsSeccomp ? 'pod profiles are enforced' : 'not available',
        'pods that request a profile do not start: install perl',
      ),
      ...(problems.appArmor === undefined
        ? []
        : [finding('AppArmor', 'lacking', problems.appArmor, 'an agent starts only with --runtime oci')]),
      ...(found.level === 'process' ? [] : probedFeatures(problems)),
    ];
  } finally {
    removeTreeSync(directory);
  }
}

/** Returns a finding for each feature that the probe container tested. */
function probedFeatures(problems: IsolationProblems): readonly Finding[] {
  const features = [
    ['limits', problems.limits, 'an agent starts only with --runtime, and does not enforce all limits'],
    [`images of ${probeLayerCount} layers`, problems.layers, 'images with many layers cannot start'],
    ['exec', problems.exec, 'kubectl exec and exec probes fail'],
  ] as const;
  return features.map(([what, problem, consequence]) =>
    problem === undefined
      ? finding(what, 'good', 'works', '')
      : finding(what, 'lacking', 'does not work', `${consequence}: ${problem}`),
  );
}

/** Checks the programs that unpack and measure images. */
function checkImageTools(): readonly Finding[] {
  return [
    checkTool('tar', ['--version'], 'tar', 'images cannot be unpacked'),
    checkTool('gzip', ['--version'], 'gzip', 'images with gzip layers cannot be unpacked'),
    checkTool('zstd', ['--version'], 'zstd', 'images with zstd layers cannot be unpacked'),
    checkTool('du', ['--version'], 'coreutils', 'the disk usage of containers is not measured'),
  ];
}

async function checkVxlan(): Promise<Finding> {
  const problem = await findVxlanProblem();
  const remedy = `pods cannot reach nodes in other subnets: ${problem?.remedy}`;
  return finding('vxlan', problem === undefined ? 'good' : 'lacking', problem?.found ?? 'available', remedy);
}

/** Reports whether a process has locked the default data directory of a role. */
function isRunning(role: HostRole): Promise<boolean> {
  return requireStopped(defaultDataDirectory(role), role).then(
    () => false,
    (error: Error) => error.cause instanceof DirectoryInUseError,
  );
}

async function checkPorts(): Promise<readonly Finding[]> {
  const required = [
    [6443, 'the API', 'server'],
    [2380, 'the store', 'server'],
    [10_250, 'the kubelet', 'agent'],
  ] as const;
  return Promise.all(
    required.map(async ([port, user, role]) => {
      const failure = await tryBind({ host: '0.0.0.0', port });
      if (failure === 'EADDRINUSE' && (await isRunning(role)))
        return finding(`port ${port}`, 'good', `in use, and this host's ${role} is running`, '');
      return finding(
        `port ${port}`,
        failure === undefined ? 'good' : 'failed',
        failure === undefined ? 'free' : failure === 'EADDRINUSE' ? 'in use' : failure,
        `${user} needs this port: stop the process that uses it (possibly drydock), or choose another with --port`,
      );
    }),
  );
}

async function checkClock(url: string): Promise<Finding> {
  const server = parseServerUrl('--server', url);
  const platform = createOsPlatform({ hostname: machineName() });
  const request = { method: 'GET', path: '/healthz', headers: {}, body: emptyBytes };
  const tls = { ca: '', serverName: '', isUnchecked: true };
  try {
    const response = await platform.network.http.request(server, request, { tls, timeoutMillis: 3000 });
    await readAll(response);
    const seconds = Math.round(Math.abs(Date.now() - Date.parse(response.headers['date'] ?? '')) / 1000);
    return finding(
      `clock of ${httpsUrl(server)}`,
      seconds <= clockSkewSecondsMax ? 'good' : 'failed',
      `${seconds} s apart`,
      'new certificates would not be valid on this host: synchronize its clock (timedatectl set-ntp true)',
    );
  } catch (error) {
    return finding(
      httpsUrl(server),
      'failed',
      (error as Error).message,
      'start `drydock server` on that host, or open the port in the firewall',
    );
  }
}

function checkTool(name: string, args: readonly string[], packageName: string, consequence: string): Finding {
  try {
    execFileSync(name, args, { stdio: 'pipe' });
    return finding(name, 'good', 'works', '');
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const needsRoot = !isMissing && !args.includes('--version');
    const remedy = needsRoot ? 'run as root' : `install the package ${packageName}`;
    return finding(name, 'lacking', isMissing ? 'not found' : 'not usable', `${consequence}: ${remedy}`);
  }
}

function finding(what: string, verdict: CheckStatus, found: string, remedy: string): Finding {
  return { what, verdict, found, ...(verdict !== 'good' && { remedy }) };
}

/** Returns the median time in milliseconds of a 4 KiB write followed by an fsync. */
function measureFsyncMillis(): number {
  const directory = mkdtempSync(temporaryPrefix());
  const file = openSync(join(directory, 'file'), 'w');
  try {
    const millis = Array.from({ length: 9 }, () => {
      const startedAt = performance.now();
      writeSync(file, Buffer.alloc(4096));
      fsyncSync(file);
      return performance.now() - startedAt;
    });
    return millis.toSorted((a, b) => a - b)[4]!;
  } finally {
    closeSync(file);
    removeTreeSync(directory);
  }
}
