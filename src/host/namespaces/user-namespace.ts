/**
 * User namespaces in which the user is root, and the user's subordinate IDs are the other users.
 *
 * Files keep the machine's IDs. So every process that writes or removes a cluster's files must have the same mapping.
 */

import { spawn, spawnSync, type ChildProcess, type IOType } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import type { Duplex } from 'node:stream';

import { UserError } from '../../base/user-error.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { requireSuccess, runCommand, toolEnvironment } from './commands.ts';

/** `count` IDs from `inside` in the namespace are those from `outside` on the machine. */
export interface IdRange {
  readonly inside: number;
  readonly outside: number;
  readonly count: number;
}

export interface IdMapping {
  readonly uids: readonly IdRange[];
  readonly gids: readonly IdRange[];
}

/** A directory service may be unreachable. */
const queryMillisMax = 10_000;

export class IdMappingError extends UserError {}

/** Returns the mapping that needs no permission: the user is root, and no other user exists. */
export function singleIdMapping(): IdMapping {
  return {
    uids: [{ inside: 0, outside: process.getuid!(), count: 1 }],
    gids: [{ inside: 0, outside: process.getgid!(), count: 1 }],
  };
}

/** Returns the mapping with all IDs that the user may have. Root keeps its IDs as they are. */
export function widestIdMapping(): IdMapping {
  if (process.getuid!() === 0) return { uids: identityOf('uid_map'), gids: identityOf('gid_map') };
  const own = singleIdMapping();
  const [uids, gids] = [subordinateRanges('/etc/subuid'), subordinateRanges('/etc/subgid')];
  if (uids.length === 0 || gids.length === 0) return own;
  return { uids: [...own.uids, ...uids], gids: [...own.gids, ...gids] };
}

export function hasOtherUsers({ uids }: IdMapping): boolean {
  return uids.length > 1 || uids[0]!.count > 1;
}

/** Returns the name of the user, or the UID if it has none. */
export function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid!());
  }
}

/** Returns the entries of /etc/subuid or /etc/subgid. */
export function readSubordinateIds(file: string): readonly { owner: string; first: number; count: number }[] {
  const entries = (readTextIfExists(file) ?? '').matchAll(/^([^:\n]+):(\d+):([1-9]\d*)$/gm);
  return [...entries].map(([, owner, first, count]) => ({
    owner: owner!,
    first: Number(first),
    count: Number(count),
  }));
}

/** Returns the name of the service that has the subordinate IDs in place of the files, such as `sss`. See subuid(5). */
export function subordinateIdService(): string | undefined {
  const service = /^subid:\s*(\w+)/m.exec(readTextIfExists('/etc/nsswitch.conf') ?? '')?.[1];
  return service === 'files' ? undefined : service;
}

/** Returns what that service has for the user in place of `file`. It is empty if getsubids is not installed. */
function querySubordinateIds(file: string): ReturnType<typeof readSubordinateIds> {
  const owner = userName();
  const { output } = spawnSync('getsubids', [...(file === '/etc/subgid' ? ['-g'] : []), owner], {
    env: toolEnvironment(),
    encoding: 'utf8',
    timeout: queryMillisMax,
  });
  const lines = ((output as typeof output | null)?.[1] ?? '').matchAll(/^\d+: .+ (\d+) ([1-9]\d*)$/gm);
  return [...lines].map(([, first, count]) => ({ owner, first: Number(first), count: Number(count) }));
}

function subordinateRanges(file: string): readonly IdRange[] {
  const owners = new Set([userName(), String(process.getuid!())]);
  const ranges: IdRange[] = [];
  let inside = 1;
  const queried = subordinateIdService() === undefined ? [] : querySubordinateIds(file);
  // newuidmap also uses the files if the service's library is missing.
  for (const { owner, first, count } of queried.length > 0 ? queried : readSubordinateIds(file)) {
    const overlaps = ranges.some((each) => first < each.outside + each.count && each.outside < first + count);
    if (!owners.has(owner) || overlaps) continue;
    ranges.push({ inside, outside: first, count });
    inside += count;
  }
  return ranges;
}

/** The agent and runc recognize the machine's own user namespace by its complete map, so no other may have all IDs. */
const idCountMax = 2 ** 32 - 2;

/** Root may itself be in a user namespace, and then has only the IDs of that one. */
function identityOf(map: string): readonly IdRange[] {
  const lines = readFileSync(`/proc/self/${map}`, 'utf8').matchAll(/(\d+) +\d+ +(\d+)/g);
  return [...lines].map(([, id, count]) => ({
    inside: Number(id),
    outside: Number(id),
    count: Math.min(Number(count), idCountMax),
  }));
}

/** A process gets root's capabilities only if it executes a program after its IDs have been mapped. */
const waitForMapping = 'echo >&3; read -r _ <&3 && exec "$@" 3>&-';

/**
 * Starts `command` as root of a new user namespace. `stdio` applies to the three standard streams.
 *
 * @throws IdMappingError if the namespace exists but the IDs cannot be mapped, or else UserError
 */
export async function spawnInUserNamespace(
  ids: IdMapping,
  command: readonly string[],
  { stdio = 'pipe' as IOType, detached = false, environment = {} as NodeJS.ProcessEnv } = {},
): Promise<ChildProcess> {
  const child = spawn('unshare', ['--user', 'sh', '-c', waitForMapping, 'sh', ...command], {
    stdio: [stdio, stdio, stdio, 'pipe'],
    detached,
    env: { ...toolEnvironment(), ...environment },
  });
  const control = child.stdio[3] as Duplex;
  await new Promise((resolve, reject) => {
    const fail = (cause: string): void =>
      reject(new UserError(`failed to create a user namespace: ${cause}`));
    control.on('error', () => {}).once('data', resolve);
    child.once('error', (error) => fail(error.message));
    child.once('exit', (code) => fail(String(child.stderr?.read() ?? `unshare exited with ${code}`).trim()));
  });
  try {
    await mapIds(child.pid!, ids);
  } catch (error) {
    child.kill('SIGKILL');
    throw new IdMappingError((error as Error).message, { cause: error });
  }
  control.end('\n');
  return child;
}

async function mapIds(pid: number, ids: IdMapping): Promise<void> {
  const maps = [
    ['uid', ids.uids],
    ['gid', ids.gids],
  ] as const;
  const isRoot = process.getuid!() === 0;
  // The kernel lets a process map its own group only if the namespace cannot drop the other groups.
  if (!hasOtherUsers(ids)) writeFileSync(`/proc/${pid}/setgroups`, 'deny');
  for (const [kind, ranges] of maps) {
    const lines = ranges.map(({ inside, outside, count }) => [inside, outside, count].map(String));
    if (isRoot || !hasOtherUsers(ids)) {
      writeFileSync(`/proc/${pid}/${kind}_map`, lines.map((line) => line.join(' ')).join('\n'));
    } else {
      requireSuccess(`run new${kind}map`, await runCommand([`new${kind}map`, String(pid), ...lines.flat()]));
    }
  }
}
