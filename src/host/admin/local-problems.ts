/** Reports what this host's server and agent have recorded, which is known even if they do not respond. */

import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

import { humanDuration } from '../../api/formats/duration.ts';
import { UserError } from '../../base/user-error.ts';
import { shortageRemedyOf } from '../../platform/errors.ts';
import { agentDirectoryOf, expectedDataDirectory, holds, type HostRole } from '../data-directory.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { machineName } from '../machine-address.ts';
import { isRunning, processRecordPath, readProcessRecord, type ProcessRecord } from '../process-record.ts';
import { isListening } from '../service.ts';
import { setupRecordPath } from '../setup-record.ts';
import { unitPath } from '../systemd.ts';
import type { ClusterLocation } from './cluster-status.ts';
import { findingOf, type Finding } from './finding.ts';

export async function findLocalProblems(location: ClusterLocation): Promise<readonly Finding[]> {
  const problems: Finding[] = [];
  for (const role of ['server', 'agent'] as const) {
    const record = readProcessRecord(role);
    if (record === undefined || !isRelevant(role, record.directory, location)) continue;
    problems.push(...(await exitProblems(role, record)));
    problems.push(...locationProblems(role, record));
    if (isRunning(record)) problems.push(...record.errors.map((error) => findingOf(machineName(), error)));
  }
  return problems;
}

export function isCleanedBySystem(directory: string): boolean {
  return /^\/(tmp|run|dev\/shm|var\/(tmp|run|cache))(\/|$)/.test(directory);
}

/** Without a unit, a temporary directory is taken to be an experiment. */
function locationProblems(role: HostRole, { directory }: ProcessRecord): readonly Finding[] {
  if (!isCleanedBySystem(directory) || !existsSync(unitPath(role))) return [];
  const cause = 'the system can delete files there at a reboot, at a logout, or when they are old';
  const remedy = `set up the ${role} with a --data-dir below /var/lib`;
  return [findingOf(machineName(), { component: 'data directory', object: directory, cause, remedy })];
}

/** A process that was started by hand with another directory may belong to another cluster. */
function isRelevant(
  role: HostRole,
  directory: string,
  { dataDir, cluster, kubeconfig = process.env['KUBECONFIG'] }: ClusterLocation,
): boolean {
  const isSelectedBy = (path: string): boolean =>
    [resolve(path), agentDirectoryOf(resolve(path))].includes(directory);
  if (typeof cluster === 'string') return false;
  if (dataDir !== undefined) return isSelectedBy(dataDir);
  if (kubeconfig !== undefined && isSelectedBy(dirname(kubeconfig))) return true;
  return existsSync(unitPath(role)) || directory === expectedDataDirectory(role);
}

async function exitProblems(role: HostRole, record: ProcessRecord): Promise<readonly Finding[]> {
  const { directory, failure, listen } = record;
  if (failure === undefined) return [];
  if (isRunning(record) && listen !== undefined && (await isListening(listen))) return [];
  return [
    {
      what: 'startup',
      host: machineName(),
      // A failed attempt to add a role leaves the host as it was.
      verdict:
        holds(role, directory) || [unitPath(role), setupRecordPath(role, directory)].some(existsSync)
          ? 'failed'
          : 'lacking',
      found: `the ${role} exited ${humanDuration(Date.now() - failure.timeMillis)} ago: ${failure.message}`,
      remedy:
        shortageRemedyOf(failure.code) ??
        `correct that and start the ${role}, or delete ${processRecordPath(role)} if this host needs none`,
    },
  ];
}

/** Throws the error for a cluster that cannot be queried. This host's own problems are its likely cause. */
export function throwWithLocalProblems(error: unknown, local: readonly Finding[]): never {
  if (local.length === 0 || !(error instanceof UserError || isEnvironmentError(error))) throw error;
  const lines = local.map(({ what, found, remedy }) => `\n  ${what}: ${found}\n    Remedy: ${remedy}`);
  // The advice to start a new cluster would mislead on a host that belongs to one.
  const summary = error.message.startsWith('no cluster found') ? 'no kubeconfig found' : error.message;
  throw new UserError(`${summary}\nThis host reports:${lines.join('')}`, { cause: error });
}
