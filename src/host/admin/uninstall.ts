import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { localPathDirectoryDefault } from '../../controllers/storage/local-path-decision.ts';
import { processRecordPath } from '../process-record.ts';
import { cleanUpNode } from '../runtime/node-cleanup.ts';
import { defaultDataDirectory, holds, standardDataDirectory, type HostRole } from '../data-directory.ts';
import { removeDurably } from '../files/atomic-file.ts';
import { findMountPoints } from '../files/mount-points.ts';
import { configuredText } from '../files/configuration-file.ts';
import { readAgentConfig } from '../agent/open-agent.ts';
import { installDirectory, isInstalledFromArchive, scriptPath } from '../program.ts';
import { dismissKeeper } from '../server/address-keeper/keeper-socket.ts';
import { requireStopped } from '../server/server-files.ts';
import { systemctl } from '../service.ts';
import { setupRecordPaths } from '../setup-record.ts';
import { environmentPath, isSystemdRunning, unitName, unitPath } from '../systemd.ts';
import { unitDirectoryOf } from '../installed-unit.ts';
import { leaveCluster } from '../guard/leave-cluster.ts';
import { kubeletRootPaths, removeKubeletRoot } from '../agent/kubelet-root.ts';
import { memoryDirectoriesOf, removeMemoryDirectories } from '../agent/memory-directory.ts';
import { withShutdownRequest } from '../agent/shutdown-request.ts';
import { removeSharedKernelState } from '../runtime/kernel-cleanup.ts';
import { unmountBelow } from '../../kubelet/volumes/removal.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { checkDirectoryVersion } from '../files/directory-format.ts';

const installLink = '/usr/local/bin/drydock';

/** In the order of removal. */
const roles = ['agent', 'server'] as const;

export interface UninstallOptions {
  readonly containerRuntimeEndpoint?: string;
  readonly keepProgram?: boolean;
  readonly force?: boolean;
}

/** Returns the files of this program if the install script installed it. */
function programPaths(): readonly string[] {
  if (!isInstalledFromArchive()) return [];
  const isOwnLink = existsSync(installLink) && realpathSync(installLink) === scriptPath('drydock');
  // An interrupted upgrade leaves the other two directories behind.
  const directories = ['.new', '.old', ''].map((suffix) => installDirectory + suffix);
  return isOwnLink ? [installLink, ...directories] : directories;
}

/** What a server and an agent create in their data directories, except the snapshots and the server tokens. */
const ownEntries = [
  /^(server|agent|api-access)\.json$/,
  /^(write-probe|reserved-space|shutdown-request)$/,
  /^revocations\.json(\.next)?$/,
  /^(agent|chosen|restore)-token$/,
  /^(pki|kubeconfig|etcd|manifests|pid|runs-agent|restoring|snapshot\.download|snapshot-[0-9a-f-]{36}|decisions\.jsonl.*)$/,
  /^(agent-id|pods|images|isolation|volumes|memory|addresses|container-logs|LOCK\..+)$/,
  /^(csi|devices|kubelet|network|used-volumes|image-pulls\.json|overfull-volumes\.json(\.draft)?)$/,
  /^(\w+-replaced|restored)-\d/,
];

/**
 * Returns what to remove of a role's data directory. One that the configuration file names may be a mount point or have
 * other files, so only drydock's own entries are returned for it. The same holds for a server's directory with backups,
 * which the operator may have saved under any name.
 */
function dataPaths(role: HostRole): readonly string[] {
  const directory = defaultDataDirectory(role);
  const isStandard = directory === standardDataDirectory(role);
  if (isStandard ? !existsSync(directory) : !holds(role, directory)) return [];
  const names = readdirSync(directory);
  // An interrupted write leaves a temporary file.
  const own = names.filter((name) => ownEntries.some((pattern) => pattern.test(name.replace(/\.tmp$/, ''))));
  const isDedicated =
    isStandard || roles.some((other) => directory === join(defaultDataDirectory(other), role));
  if (isDedicated && (role === 'agent' || own.length === names.length)) return [directory];
  // The role's JSON file goes last, so that an interrupted removal can be repeated.
  return [...own.filter((name) => name !== `${role}.json`), `${role}.json`].map((name) =>
    join(directory, name),
  );
}

/** Returns the entries of the data directories that `uninstall` would leave in place. */
export function foreignPaths(): readonly string[] {
  const removed = new Set(roles.flatMap(dataPaths));
  return roles
    .map((role) => [role, defaultDataDirectory(role)] as const)
    .filter(([role, directory]) => holds(role, directory) && !removed.has(directory))
    .flatMap(([, directory]) => readdirSync(directory).map((name) => join(directory, name)))
    .filter((path) => !removed.has(path));
}

/** Returns the directory of local volumes, if it exists. `uninstall` leaves it, so that the host can join again. */
export function volumePaths(): readonly string[] {
  return process.getuid?.() === 0 && existsSync(localPathDirectoryDefault) ? [localPathDirectoryDefault] : [];
}

/** Returns what an agent keeps for its pods outside its data directory. */
function outsidePaths(agentDirectory: string): readonly string[] {
  return [...memoryDirectoriesOf(agentDirectory), ...kubeletRootPaths(agentDirectory)];
}

/** Returns the units, the data directories and the program files that `uninstall` would remove. */
export function installedPaths({ keepProgram }: UninstallOptions): readonly string[] {
  for (const role of roles) checkDirectoryVersion(role, defaultDataDirectory(role));
  return [
    ...outsidePaths(defaultDataDirectory('agent')),
    ...roles.flatMap((role) => [unitPath(role), environmentPath(role), ...dataPaths(role)]),
    ...setupRecordPaths(),
    ...(keepProgram === true ? [] : programPaths()),
  ].filter((path) => existsSync(path));
}

/** Returns the directories below which the agent, its pods and their storage drivers mount file systems. */
function podDirectories(agentDirectory: string): readonly string[] {
  const names = ['pods', 'kubelet', 'volumes', 'memory', 'isolation', 'container-logs'];
  return [
    ...(holds('agent', agentDirectory) ? names : []).map((name) => join(agentDirectory, name)),
    ...outsidePaths(agentDirectory),
  ].filter((path) => existsSync(path));
}

function rejectMountPoints(mounted: readonly string[]): void {
  if (mounted.length === 0) return;
  throw new UserError(
    `cannot uninstall while a file system is mounted on ${mounted.join(', ')}: unmount it, and run this again`,
  );
}

/**
 * Removes the server from its cluster, stops it and the agent, tears down the node's pods and network, and deletes the
 * installed paths. Calls `onLeft` with the server's name once it has removed it.
 */
export async function uninstall(options: UninstallOptions, onLeft: (name: string) => void): Promise<void> {
  const paths = installedPaths(options);
  if (process.getuid?.() !== 0 && paths.includes(installDirectory))
    throw new UserError(
      `removing ${installDirectory} requires root: run this with sudo, or pass --keep-program`,
    );
  const agentDirectory = defaultDataDirectory('agent');
  const isPodMount = (path: string): boolean =>
    podDirectories(agentDirectory).some((directory) => path.startsWith(`${directory}/`));
  rejectMountPoints((await findMountPoints(paths)).filter((path) => !isPodMount(path)));
  const units = isSystemdRunning() ? roles.filter((role) => existsSync(unitPath(role))).map(unitName) : [];
  // A process that this command cannot stop must be reported before the removal, which cannot be undone.
  if (!units.includes(unitName('server'))) await requireStopped(defaultDataDirectory('server'), 'server');
  if (units.length === 0) await requireStopped(agentDirectory, 'agent');
  // A server that has left its cluster stops by itself, and so does its agent.
  await withShutdownRequest(agentDirectory, async () => {
    const left = await leaveCluster(unitDirectoryOf('server'), options.force === true);
    if (left !== undefined) onLeft(left);
    // Stop both before anything is removed, because the server's unit may run the agent.
    for (const unit of units) await systemctl('disable', '--now', unit);
  });
  for (const role of roles) await requireStopped(defaultDataDirectory(role), role);
  await dismissKeeper(defaultDataDirectory('server'), 'release');
  const agent = readAgentConfig(agentDirectory);
  const endpoint = options.containerRuntimeEndpoint ?? configuredText('container-runtime-endpoint');
  if (agent !== undefined) await cleanUpNode(agentDirectory, agent, endpoint);
  const platform = createOsPlatform({ hostname: 'uninstall' });
  for (const directory of podDirectories(agentDirectory)) await unmountBelow(platform, directory);
  rejectMountPoints(await findMountPoints(paths));
  if (agent !== undefined) await removeSharedKernelState(platform);
  await removeKubeletRoot(platform, agentDirectory);
  // List them again, because stopping and cleaning up create lock files.
  for (const path of installedPaths(options)) removeDurably(path);
  await removeMemoryDirectories(platform, agentDirectory);
  for (const role of roles) removeDurably(processRecordPath(role));
  if (units.length > 0) await systemctl('daemon-reload');
}
