/**
 * Puts the hosts of a real run on a local cluster (src/host/supervisor), in a temporary directory.
 *
 * Invariants:
 * - This process holds the directory's lock, as a supervisor does. So `drydock local delete` removes everything.
 * - A guard process runs that command if this process dies first, unless the cluster was kept.
 * - Packets between hosts are only bridged, never routed, so that none bypasses a network fault.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { must } from '../../src/base/assert.ts';
import { UserError } from '../../src/base/user-error.ts';
import { disksDirectory, heldVariable } from '../../src/host/data-directory.ts';
import { makeDirectory } from '../../src/host/files/atomic-file.ts';
import { joinImageStore } from '../../src/host/images/join-store.ts';
import { optionalParts, type Missing } from '../../src/host/namespaces/support.ts';
import { keepPassedProbe, lendPassedProbe } from '../../src/host/runtime/passed-probes.ts';
import { deleteCluster } from '../../src/host/supervisor/background-cluster.ts';
import { prepareCertificates } from '../../src/host/supervisor/cluster-certificates.ts';
import { savePlan } from '../../src/host/supervisor/cluster-files.ts';
import { roleOf } from '../../src/host/supervisor/cluster-hosts.ts';
import { hostAddressOf, hostsOf, type ClusterPlan } from '../../src/host/supervisor/cluster-plan.ts';
import { serveControl } from '../../src/host/supervisor/control.ts';
import { HostNetwork } from '../../src/host/supervisor/host-network.ts';
import { writeHostResolver } from '../../src/host/supervisor/host-resolvers.ts';
import { Leftovers } from '../../src/host/supervisor/leftovers.ts';
import type { DiskLock } from '../../src/platform/disk.ts';
import { findLockHolder, lockDirectory } from '../../src/platform/os/disk/directory-lock.ts';
import { serveMachineLoopback } from '../../src/platform/os/net/machine-loopback.ts';
import type { TlsMaterial } from '../../src/platform/os/net/tls.ts';
import { HostDisk } from '../test-hosts/host-disk.ts';
import { HostGroup } from '../test-hosts/host-group.ts';
import type { HostProcess } from '../test-hosts/host-process.ts';
import { TestHost } from '../test-hosts/test-host.ts';

const directoryPrefix = 'drydock-cluster-';
/** A disk takes space only as it is written. Images are not on it. */
const diskMegabytes = 4096;
/** The PID in a lock means nothing in another PID namespace, so only an old directory counts as abandoned. */
const abandonedMillisMin = 24 * 60 * 60 * 1000;
/** The switch and the machine have the addresses below this one, and servers start at 11. */
const firstClientOffset = 3;

export interface LocalHostsOptions {
  /** The program and leading arguments of drydock. */
  readonly drydock: readonly string[];
  /** Whether each server and agent gets a disk of its own, which needs root. */
  readonly hasDisks: boolean;
  /** The names of further hosts, which run no part of the cluster. */
  readonly clients: readonly string[];
}

export class LocalHosts {
  readonly directory: string;
  readonly plan: ClusterPlan;
  /** Records the processes that `drydock local delete` must end. */
  readonly leftovers: Leftovers;
  readonly #options: LocalHostsOptions;
  readonly #guard: ChildProcess;
  #lock: DiskLock | undefined;
  #network: HostNetwork | undefined;
  #group: HostGroup | undefined;
  #admin: TlsMaterial | undefined;

  /** Creates the directory, for which `planIn` returns the plan. Call `close` whatever happens afterwards. */
  constructor(planIn: (directory: string) => ClusterPlan, options: LocalHostsOptions) {
    this.#options = options;
    this.directory = mkdtempSync(join(realpathSync(tmpdir()), directoryPrefix));
    const remove = [...options.drydock, 'local', 'delete', '--data-dir', this.directory];
    // The pipe may close a moment before the lock's holder counts as dead, which that command waits for.
    this.#guard = spawn('sh', ['-c', 'read -r _ || exec "$@"', 'sh', ...remove], {
      detached: true,
      cwd: '/',
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    this.plan = planIn(this.directory);
    savePlan(this.directory, this.plan);
    this.leftovers = new Leftovers(this.directory);
  }

  get group(): HostGroup {
    return must(this.#group);
  }

  /** The administrator's credentials. */
  get admin(): TlsMaterial {
    return must(this.#admin);
  }

  get missing(): readonly Missing[] {
    return must(this.#network).missing;
  }

  /** Prepares everything but boots no host. Returns notices. @throws UserError */
  async open(): Promise<readonly string[]> {
    const { directory: dataDirectory, plan, leftovers } = this;
    const { hasDisks, clients } = this.#options;
    this.#lock = await lockDirectory(dataDirectory);
    await removeAbandonedClusters();
    const { ids } = must(plan.settings.namespaces);
    const notices = await joinImageStore({ dataDirectory, ids, stopPods: () => Promise.resolve() });
    const parts = { dataDirectory, plan, leftovers };
    const [opened, certified] = await Promise.allSettled([
      HostNetwork.open(parts, { hasUserNamespace: !hasDisks }).then((one) => (this.#network = one)),
      prepareCertificates(dataDirectory, plan),
    ]);
    if (opened.status === 'rejected') throw opened.reason;
    if (certified.status === 'rejected') throw certified.reason;
    const network = opened.value;
    this.#admin = certified.value;
    for (const { nodeName } of plan.agents) lendPassedProbe(join(dataDirectory, nodeName));
    makeDirectory(join(dataDirectory, disksDirectory));
    const addressOf = (i: number): string => hostAddressOf(plan.settings.definition, firstClientOffset + i);
    const hasFilter = !network.missing.some(({ what }) => what === optionalParts.nftables.what);
    const [hosts] = await Promise.all([
      Promise.all([
        ...hostsOf(plan).map(({ name, listen }) => this.#createHost(name, listen.host, hasDisks)),
        ...clients.map((name, i) => this.#createHost(name, addressOf(i), false)),
      ]),
      // Only nodes that cannot masquerade need the switch's routes to their pods.
      hasFilter &&
        network.switch.configure(
          'remove the routes to pods',
          plan.agents.map(({ podCidr }) => `route replace blackhole ${podCidr}`),
        ),
    ]);
    this.#group = new HostGroup(network.switch, hosts);
    return notices;
  }

  async #createHost(name: string, address: string, hasDisk: boolean): Promise<TestHost> {
    const network = must(this.#network);
    const device = hasDisk ? new HostDisk(network.diskOf(name), network.switch.pid) : undefined;
    await device?.create(diskMegabytes);
    writeHostResolver(device?.path ?? network.diskOf(name), network.machine.nameserver);
    return new TestHost(network.switch, {
      ...network.layoutOf(name, address),
      device,
      dataDirectory: this.dataDirectoryOf(name),
      init: 'bash',
      logFile: undefined,
      onBoot: (init) => this.leftovers.recordProcess(name, init),
    });
  }

  /** Returns the directory of a server or an agent, as its host sees it. */
  dataDirectoryOf(name: string): string {
    return join(this.directory, name);
  }

  /** Starts the server or agent of a host that is up. A held agent waits for the end of its standard input. */
  launch(
    host: TestHost,
    flags: readonly string[],
    onOutput: (text: string) => void,
    isHeld: boolean,
  ): HostProcess {
    const { args, environment } = must(this.#network).commandOf(host.name);
    const [program, ...first] = this.#options.drydock;
    const hasChannel = roleOf(host.name) === 'agent';
    const started = host.start(program!, [...first, ...args, ...flags], onOutput, {
      env: { ...process.env, NO_COLOR: '1', ...environment, ...(isHeld && { [heldVariable]: '1' }) },
      stdio: [isHeld ? 'pipe' : 'ignore', 'pipe', 'pipe', ...(hasChannel ? ['ipc' as const] : [])],
    });
    if (hasChannel) serveMachineLoopback(started.child, () => host.isUp);
    return started;
  }

  /** Resolves when the hosts can resolve names. Rejects with a NetworkError. */
  awaitNameserver(): Promise<void> {
    return must(this.#network).machine.opened();
  }

  /** Lets later clusters skip the probe of the container runtime. Call it when the first agent has started. */
  rememberProbe(): void {
    const name = this.plan.agents[0]?.nodeName;
    if (name !== undefined) keepPassedProbe(this.group.host(name).pathOf(this.dataDirectoryOf(name)));
  }

  /** Leaves the cluster to the commands of `drydock local`. It runs for as long as this process does. */
  async keep(): Promise<void> {
    await serveControl(this.directory, ({ change }) => {
      if (change !== undefined) throw new UserError('cannot change a host of a cluster that a run has kept');
      const nodes = hostsOf(this.plan).map(({ name }) => {
        return {
          name,
          role: roleOf(name),
          state: this.group.host(name).isUp ? 'running' : 'stopped',
        } as const;
      });
      const { missing } = this;
      return Promise.resolve({ state: 'running', pid: process.pid, nodes, ports: [], missing, notices: [] });
    });
    this.#guard.stdin!.end('\n');
  }

  /** Kills all hosts, and removes the cluster with its cgroups and files. */
  async close(): Promise<void> {
    await Promise.all(this.#group?.all.map((host) => host.close()) ?? []);
    await this.#network?.close();
    await this.#lock?.release();
    await deleteCluster(this.directory);
    this.#guard.stdin!.end('\n');
  }
}

/** Removes the user's clusters whose run was killed together with its guard, or by a reboot. */
async function removeAbandonedClusters(): Promise<void> {
  for (const name of readdirSync(tmpdir()).filter((one) => one.startsWith(directoryPrefix))) {
    const directory = join(tmpdir(), name);
    const stats = statSync(directory, { throwIfNoEntry: false });
    if (stats?.uid !== process.getuid!() || Date.now() - stats.mtimeMs < abandonedMillisMin) continue;
    if (!existsSync(join(directory, 'cluster.json')) || (await findLockHolder(directory)) !== undefined)
      continue;
    // Another run may be removing it too.
    await Promise.allSettled([deleteCluster(directory)]);
  }
}
