/** Locates the data directories of this host's server and agent. */

import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

import { UserError } from '../base/user-error.ts';
import {
  configurationFileDefault,
  configuredText,
  explicitConfigurationFile,
} from './files/configuration-file.ts';

export type HostRole = 'server' | 'agent';

/** Returns the directory under `/var/lib/drydock` for root, and under the XDG data directory for other users. */
export function standardDataDirectory(role: HostRole): string {
  if (process.getuid?.() === 0) return join('/var/lib/drydock', role);
  return join(userDataDirectory(), role);
}

function userDataDirectory(): string {
  return resolve(process.env['XDG_DATA_HOME'] || join(homedir(), '.local/share'), 'drydock');
}

/** Returns the parent of the directories of `drydock local create`. */
export function namedClustersDirectory(): string {
  return join(userDataDirectory(), 'clusters');
}

/** Returns the directory in which the user's local clusters store their images. */
export function sharedImagesDirectory(): string {
  return join(userDataDirectory(), 'images');
}

/** Returns the parent of the directories in which `drydock sim --real` keeps its logs and histories. */
export function runsDirectory(): string {
  return join(userDataDirectory(), 'runs');
}

export const defaultClusterName = 'default';

/** @throws UserError if `name` is not a valid name of a local cluster */
export function namedClusterDirectory(name: string): string {
  if (/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name)) return join(namedClustersDirectory(), name);
  throw new UserError(
    `invalid cluster name "${name}": expected up to 63 lowercase letters, digits and inner hyphens; for a directory, use --data-dir`,
    { exitCode: 2 },
  );
}

/**
 * Returns the data directory of a role if `--data-dir` is not given: that of the configuration file, or else the
 * standard one.
 *
 * @throws UserError if the configuration file is invalid
 */
export function defaultDataDirectory(role: HostRole): string {
  const configured = configuredText('data-dir');
  if (configured === undefined) return standardDataDirectory(role);
  const file = explicitConfigurationFile() ?? configurationFileDefault;
  return sharedDataDirectory(role, resolve(dirname(file), configured));
}

/** Like `defaultDataDirectory`, for diagnostics that must work even if the configuration file is invalid. */
export function expectedDataDirectory(role: HostRole): string {
  try {
    return defaultDataDirectory(role);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return standardDataDirectory(role);
  }
}

/**
 * Returns the directory of a role, given the `data-dir` of a file that a server and an agent may share. The role that
 * starts first uses `directory` itself, and the other one uses a subdirectory.
 */
export function sharedDataDirectory(role: HostRole, directory: string): string {
  if (holds(role, directory)) return directory;
  if (role === 'agent' && holds('server', directory)) return agentDirectoryOf(directory);
  const subdirectory = join(directory, role);
  const other = role === 'server' ? 'agent' : 'server';
  const isShared =
    holds(role, subdirectory) || holds(other, directory) || holds(other, join(directory, other));
  return isShared ? subdirectory : directory;
}

/** Returns the directory of the agent that shares a host with the server in `serverDirectory`. */
export function agentDirectoryOf(serverDirectory: string): string {
  const parent = dirname(serverDirectory);
  if (serverDirectory !== join(parent, 'server')) return join(serverDirectory, 'agent');
  return holds('agent', parent) ? parent : join(parent, 'agent');
}

/** Reports whether a server or an agent has been set up in `directory`. */
export function holds(role: HostRole, directory: string): boolean {
  return existsSync(join(directory, `${role}.json`));
}

/** The subdirectory of a cluster's data directory that has each host's /var/lib and /var/log. */
export const disksDirectory = 'hosts';

/** Set to the name of a local cluster's host in namespaces, for the server or agent that runs there. */
export const localHostVariable = 'DRYDOCK_LOCAL_HOST';

/** Set for an agent that starts together with its servers. The supervisor ends its standard input when they are ready. */
export const heldVariable = 'DRYDOCK_HELD';

/** Set to a `MountOwner` as JSON for such an agent, if its cluster has mounts and belongs to an ordinary user. */
export const mountOwnerVariable = 'DRYDOCK_MOUNT_OWNER';

/** The configuration file in the directory of such a server or agent. Its supervisor writes it at each start. */
export const localSettingsFile = 'settings.json';

/** Reports whether `directory` is that of a server or an agent of a local cluster, which does not belong to the host. */
export function isOfLocalCluster(directory: string): boolean {
  return existsSync(join(resolve(directory), '../cluster.json'));
}
