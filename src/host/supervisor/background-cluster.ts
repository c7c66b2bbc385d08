/**
 * Manages local clusters from outside their supervisor: by name or directory, running or not.
 *
 * Invariants:
 * - Leftovers and files are removed only under the cluster's lock, which a running supervisor holds.
 * - A plan is chosen and saved under the lock of all named clusters, so concurrent calls of `createCluster`
 *   see each other's.
 * - Only the entries that a cluster creates are deleted.
 */

import { closeSync, existsSync, fstatSync, openSync, readdirSync, realpathSync, rmdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { DirectoryInUseError, withDirectoryLocked } from '../../platform/locked-directory.ts';
import { findLockHolder } from '../../platform/os/disk/directory-lock.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { nodeCommand } from '../../platform/os/process/signals.ts';
import { namedClustersDirectory } from '../data-directory.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { ManagedProcess, signalIfRunning } from '../managed-process.ts';
import { outputOf, requireSuccess } from '../namespaces/commands.ts';
import { probeNamespaces } from '../namespaces/support.ts';
import { spawnInUserNamespace } from '../namespaces/user-namespace.ts';
import { scriptPath } from '../program.ts';
import { fatalErrorOf, tailOf } from './children.ts';
import { checkNewPorts, choosePlan, reservePorts, type ClusterFlags } from './choose-plan.ts';
import { isSaved, readSavedPlan, savePlan } from './cluster-files.ts';
import { roleOf } from './cluster-hosts.ts';
import { apiAddressesOf, hostsOf, planCluster, type SavedPlan } from './cluster-plan.ts';
import { requestControl, type RunningCluster } from './control.ts';
import { identify, Leftovers, signalAndWait } from './leftovers.ts';

/** Neither a lock nor the state of a supervisor can be awaited, and the user waits for both. */
const pollMillis = 50;
/** A supervisor gives up its own shutdown after a minute. */
const stopMillisMax = 65_000;
/** Another `create` holds the lock of all clusters only while it chooses ports. */
const lockMillisMax = 30_000;
/** What a cluster creates in its directory, other than cluster.json and the lock. The user's own files stay. */
const clusterEntry = /^((server|agent)-\d+|pki|logs|volumes|hosts|kubeconfig|control\.sock|running(\.tmp)?)$/;

/** The field names appear in the JSON output of `drydock local`. */
export interface ClusterDescription extends Omit<RunningCluster, 'state' | 'pid'> {
  readonly name: string;
  readonly state: RunningCluster['state'] | 'stopped';
  readonly pid?: number;
  readonly mode: 'namespaces' | 'loopback';
  readonly dataDir: string;
  readonly kubeconfig: string;
  readonly apiUrl: string;
}

const platform = createOsPlatform({ hostname: 'drydock-local' });

/** Returns the directories of the named clusters. */
export function listNamedClusters(): readonly string[] {
  const parent = namedClustersDirectory();
  const directories = existsSync(parent) ? readdirSync(parent).map((name) => join(parent, name)) : [];
  return directories.filter((directory) => existsSync(join(directory, 'cluster.json')));
}

/** @throws UserError if `dataDirectory` has no cluster */
export function requirePlan(dataDirectory: string): SavedPlan {
  const saved = readSavedPlan(dataDirectory);
  if (saved !== undefined) return saved;
  const where =
    dirname(dataDirectory) === namedClustersDirectory()
      ? `named ${basename(dataDirectory)}`
      : `in ${dataDirectory}`;
  throw new UserError(`there is no cluster ${where}: \`drydock local list\` shows the existing ones`);
}

export async function describeCluster(dataDirectory: string): Promise<ClusterDescription> {
  const saved = requirePlan(dataDirectory);
  const hosts = hostsOf(planCluster(dataDirectory, saved));
  const stopped = {
    state: 'stopped',
    nodes: hosts.map(({ name }) => ({ name, role: roleOf(name), state: 'stopped' }) as const),
    ports: [],
    missing: [],
    notices: [],
  } as const;
  return {
    name: basename(dataDirectory),
    mode: saved.namespaces === undefined ? 'loopback' : 'namespaces',
    dataDir: dataDirectory,
    kubeconfig: join(dataDirectory, 'kubeconfig'),
    apiUrl: httpsUrl(apiAddressesOf(saved).front),
    ...((await requestControl(dataDirectory)) ?? stopped),
  };
}

/** Saves the plan of a new cluster, with ports that no other cluster has. Returns notices. @throws UserError */
export async function createCluster(
  dataDirectory: string,
  flags: Omit<ClusterFlags, 'prefersNamespaces'>,
): Promise<readonly string[]> {
  makeDirectory(namedClustersDirectory());
  return await withLockWhenFree(namedClustersDirectory(), async () => {
    if (readSavedPlan(dataDirectory) !== undefined) {
      throw new UserError(
        `the cluster ${basename(dataDirectory)} already exists: start it with \`drydock local start\`, or choose another name`,
      );
    }
    const others = listNamedClusters().flatMap(readPlanIfValid);
    const { plan, missing, notices } = await choosePlan(dataDirectory, {
      ...flags,
      prefersNamespaces: true,
      others,
    });
    if (plan.settings.namespaces === undefined) {
      const { what, cause, remedy } = must(missing[0]);
      throw new UserError(
        `cannot create a cluster without ${what} (${cause}): ${remedy}; or run \`drydock up\`, whose pods share this machine's network`,
      );
    }
    (await reservePorts(dataDirectory, plan))();
    savePlan(dataDirectory, plan);
    return notices;
  });
}

/**
 * Saves the plan that `flags` give an existing cluster. If it differs from the saved one, the cluster is stopped, but
 * only after all checks. Returns notices.
 *
 * @throws UserError
 */
export async function changeCluster(
  dataDirectory: string,
  flags: Omit<ClusterFlags, 'prefersNamespaces'>,
): Promise<readonly string[]> {
  const saved = requirePlan(dataDirectory);
  const basePort = flags.basePort ?? String(saved.basePort);
  const { plan } = await choosePlan(dataDirectory, { ...flags, basePort, prefersNamespaces: true });
  if (!isSaved(dataDirectory, plan)) {
    // The running cluster holds its own ports.
    const relayed =
      (await requestControl(dataDirectory))?.ports.map(({ address }) => Number(address.split(':').at(-1))) ??
      [];
    await checkNewPorts(plan, planCluster(dataDirectory, saved), relayed);
    await stopCluster(dataDirectory, false);
    await withDirectoryLocked(platform, dataDirectory, async () => savePlan(dataDirectory, plan));
  }
  return flags.file?.notices ?? [];
}

/** A damaged cluster must not keep the user from managing the others. */
function readPlanIfValid(dataDirectory: string): readonly SavedPlan[] {
  try {
    return [requirePlan(dataDirectory)];
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return [];
  }
}

async function withLockWhenFree<T>(directory: string, work: () => Promise<T>): Promise<T> {
  const until = performance.now() + lockMillisMax;
  for (;;) {
    try {
      return await withDirectoryLocked(platform, directory, work);
    } catch (error) {
      if (!(error instanceof DirectoryInUseError) || performance.now() > until) throw error;
      await sleep(pollMillis);
    }
  }
}

/**
 * Starts the supervisor in the background unless it runs, and waits until the cluster is ready. It also starts and
 * connects the hosts that are stopped or disconnected, and restarts those with a stale mount. `flags` are those of
 * `drydock local run`. If `signal` aborts first, a supervisor that this call has started is stopped.
 *
 * @throws UserError
 */
export async function startCluster(
  dataDirectory: string,
  flags: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  requirePlan(dataDirectory);
  let started: ReturnType<typeof spawnSupervisor> | undefined;
  let cluster: RunningCluster | undefined;
  while ((cluster = await requestControl(dataDirectory, { waits: true }))?.state !== 'running') {
    if (signal.aborted) await started?.stop(stopMillisMax);
    signal.throwIfAborted();
    if (started?.exitStatus !== undefined)
      throw new UserError(
        fatalErrorOf(started) ?? `the supervisor exited (${started.exitStatus}):\n${tailOf(started)}`,
      );
    if (started === undefined && (await findLockHolder(dataDirectory)) === undefined) {
      await removeLeftovers(dataDirectory);
      started = spawnSupervisor(dataDirectory, flags);
    }
    if (cluster?.state !== 'starting') await sleep(pollMillis);
  }
  started?.child.unref();
  for (const { name } of must(cluster).nodes)
    await requestControl(dataDirectory, { change: { action: 'start', host: name } });
}

function spawnSupervisor(
  dataDirectory: string,
  flags: readonly string[],
): ManagedProcess & { logFile: string; logStart: number } {
  const logFile = join(dataDirectory, 'logs', 'supervisor.log');
  makeDirectory(dirname(logFile));
  const log = openSync(logFile, 'a', 0o600);
  const logStart = fstatSync(log).size;
  const args = ['local', 'run', '--background', '--data-dir', dataDirectory, ...flags];
  const supervisor = new ManagedProcess([...nodeCommand, scriptPath('drydock'), ...args], {
    stdio: ['ignore', log, log],
    detached: true,
    env: { ...process.env, NO_COLOR: '1' },
  });
  closeSync(log);
  return Object.assign(supervisor, { logFile, logStart });
}

/** Stops the cluster if it runs, and removes what a killed supervisor has left. With `isForced`, it kills everything. */
export async function stopCluster(dataDirectory: string, isForced: boolean): Promise<void> {
  const pid = await findLockHolder(dataDirectory);
  const supervisor = pid === undefined ? undefined : identify(pid);
  if (supervisor !== undefined) {
    // Ctrl-Z may have paused a supervisor in the foreground.
    signalIfRunning(supervisor.pid, 'SIGCONT');
    if (isForced || !(await signalAndWait(supervisor, 'SIGTERM', stopMillisMax)))
      await signalAndWait(supervisor, 'SIGKILL', stopMillisMax);
  }
  await removeLeftovers(dataDirectory);
}

function removeLeftovers(dataDirectory: string): Promise<void> {
  return withDirectoryLocked(platform, dataDirectory, async () => {
    if (!(await new Leftovers(dataDirectory).remove())) return;
    // Pods in namespaces have died with their hosts.
    const [saved] = readPlanIfValid(dataDirectory);
    if (saved?.loopbackBlock === undefined) return;
    const { stopAgentPods } = await import('./loopback-hosts.ts');
    await Promise.all(
      planCluster(dataDirectory, saved).agents.map((agent) => stopAgentPods(dataDirectory, agent, 0)),
    );
  });
}

/** Stops the cluster and removes its files. cluster.json goes last, so that an interrupted call can be repeated. */
export async function deleteCluster(dataDirectory: string): Promise<void> {
  if (!existsSync(join(dataDirectory, 'cluster.json'))) requirePlan(dataDirectory);
  await stopCluster(dataDirectory, true);
  const entries = (pattern: RegExp): readonly string[] =>
    readdirSync(dataDirectory).flatMap((name) => (pattern.test(name) ? join(dataDirectory, name) : []));
  await withDirectoryLocked(platform, dataDirectory, async () => {
    const [saved] = readPlanIfValid(dataDirectory);
    if (saved?.loopbackBlock !== undefined) await requireHostsStopped(entries(/^(server|agent)-\d+$/));
    // Only root of a user namespace can remove the files of subordinate IDs, and directories without permissions.
    const { ids } = saved?.namespaces ?? (await probeNamespaces());
    if (ids === undefined) entries(clusterEntry).forEach(removeTreeSync);
    else {
      const command = ['rm', '-rf', '--one-file-system', '--', ...entries(clusterEntry)];
      requireSuccess(
        `remove the files in ${dataDirectory}`,
        await outputOf(await spawnInUserNamespace(ids, command)),
      );
    }
    (await import('../images/join-store.ts')).leaveImageStore(dataDirectory);
    removeTreeSync(join(dataDirectory, 'cluster.json'));
  });
  entries(/^LOCK\.\d+$/).forEach(removeTreeSync);
  if (readdirSync(dataDirectory).length === 0) rmdirSync(realpathSync(dataDirectory));
}

/** The hosts of the loopback mode can also be started by hand. */
async function requireHostsStopped(directories: readonly string[]): Promise<void> {
  for (const directory of directories) {
    const pid = (await findLockHolder(directory)) ?? (await findLockHolder(join(directory, 'etcd')));
    if (pid !== undefined) throw new UserError(`${directory} is in use by process ${pid}: stop it first`);
  }
}
