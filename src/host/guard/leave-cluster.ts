/**
 * Removes this host's server from its cluster before an uninstallation. The store orders the removals, so several
 * hosts may do this at once.
 *
 * Invariant: without `--force`, this returns only if another server confirms that this one is not a member, or if it
 * was the only voter when the command started.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';

import { textOf } from '../../api/formats/json.ts';
import { emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { readAll } from '../../client/server-pool.ts';
import { readLoggedMembers } from '../../cluster/backup/logged-members.ts';
import { storeDirectory } from '../../cluster/backup/replace-data.ts';
import { guardStep, type GuardedStep, type Risk } from '../../cluster/guard/guard.ts';
import { membersPath, type ListedMember } from '../../cluster/join/join-service.ts';
import { parseObject } from '../../cluster/revocation/revocation-list.ts';
import { addressOf } from '../../etcd/membership/cluster.ts';
import { revokedMessage } from '../../platform/credential-gate.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { OsDisk } from '../../platform/os/disk/os-disk.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Platform } from '../../platform/platform.ts';
import { findQuorumRisk } from '../admin/quorum-check.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { loadCertificate } from '../pki/certificates.ts';
import { readApiAccess, serversOf } from '../server/api-access/api-access.ts';
import { readServerConfig } from '../server/server-config.ts';
import { kubeconfigFile } from '../server/server-files.ts';
import { isReplacedStore } from '../store/replaced-store.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';

/**
 * The delay before a removal. Uninstallations that start within this time all see the others as members, so the last of
 * them does not take itself for the only server, and erase the cluster.
 */
const overlapMillis = 5000;
const queryMillisMax = 4000;
const requestMillisMax = 10_000;
/** Covers an election, and a request that the store drops because another change is in progress. */
const removalMillisMax = 30_000;
const retryMillis = 250;

interface Leaver {
  readonly platform: Platform;
  readonly config: ServerConfig;
  /** The API servers, starting with this host's. */
  readonly servers: readonly Address[];
}

/** The members after a linearizable read if this server is among them. Undefined if no server responds with a quorum. */
type Standing = readonly ListedMember[] | 'removed' | undefined;

/** Returns the name of the server if this call has removed it. @throws UserError unless its data may be erased */
export async function leaveCluster(directory: string, isForced: boolean): Promise<string | undefined> {
  const step = { action: 'uninstall', isForced, logger: new ConsoleLogger() };
  const plan = await planRemoval(directory).catch((error: unknown) => {
    if (!(error instanceof UserError || isEnvironmentError(error))) throw error;
    return unknownRisk(error.message);
  });
  if (plan === undefined || 'cause' in plan) return void guardStep(step, plan);
  if (!isForced) await sleep(overlapMillis);
  return (await remove(plan, step)) ? plan.config.name : undefined;
}

/** Returns undefined if no removal is needed. @throws UserError, NetworkError or DiskError if that is unknown */
async function planRemoval(directory: string): Promise<Leaver | Risk | undefined> {
  const store = join(directory, storeDirectory);
  const config = isReplacedStore(store) ? undefined : readServerConfig(directory);
  if (config === undefined) return undefined;
  const access = readApiAccess(directory, config);
  const serversAmong = (members: typeof access.members): readonly Address[] =>
    serversOf({ ...access, members }, config).map(({ apiListen }) => apiListen);
  const servers = serversAmong(access.members);
  // The log is damaged, or a running server has just changed it.
  const logged = await readLoggedMembers(new OsDisk(), store).catch((error: unknown) => {
    if (!isEnvironmentError(error)) throw error;
    return undefined;
  });
  // A log without members belongs to a server that has only begun to join.
  const isAlone =
    logged === undefined || logged.ids.size === 0 ? servers.length === 1 : logged.ids.size === 1;
  if (isAlone && servers.length === 1) return undefined;
  const { name, pkiDirectory } = config;
  const platform = createOsPlatform({ hostname: name, tls: loadCertificate(name, pkiDirectory) });
  const members = await queryStanding({ platform, config, servers });
  if (members === undefined) return isAlone ? undefined : unknownRisk('no server responds with a quorum');
  if (members === 'removed' || !hasOtherVoter(members, name)) return undefined;
  const { peerUrl } = members.find((member) => member.name === name)!;
  const own = config.members.find((member) => member.name === name)?.peerAddress;
  if (!isDeepStrictEqual(addressOf(peerUrl), own))
    return unknownRisk(`the cluster's server ${name} has another address, ${peerUrl}`);
  const cause = await findQuorumRisk(name, join(directory, kubeconfigFile), 'permanent');
  if (cause !== undefined)
    return { cause, remedy: 'Repair or remove the servers that `drydock status` names' };
  const hosts = members.map((each) => ({ name: each.name, host: addressOf(each.peerUrl)?.host ?? '' }));
  return { platform, config, servers: serversAmong(hosts) };
}

function unknownRisk(problem: string): Risk {
  return {
    cause: `it is unknown whether the quorum needs this server (${problem})`,
    remedy: 'Start the servers, or run `drydock server remove NAME` on another one',
  };
}

/** Repeats the request until a server confirms the removal. Reports whether one has. @throws UserError */
async function remove(leaver: Leaver, step: GuardedStep): Promise<boolean> {
  const { config, servers } = leaver;
  const { name } = config;
  const deadlineMillis = performance.now() + removalMillisMax;
  let problem = '';
  for (let attempt = 0; performance.now() < deadlineMillis; attempt++) {
    // Its response is not enough, because the remaining servers may not know yet that the removal is committed.
    problem = await requestRemoval(leaver, servers[attempt % servers.length]!);
    const members = await queryStanding(leaver);
    if (members === 'removed') return true;
    if (members !== undefined && !hasOtherVoter(members, name)) {
      guardStep(step, {
        cause: `the other servers have left at the same time, so ${name} has the only copy of the cluster's data`,
        remedy: 'To delete the cluster, run this again',
      });
      return false;
    }
    await sleep(retryMillis);
  }
  if (!step.isForced) {
    throw new UserError(
      `cannot uninstall: no other server has confirmed the removal of ${name} (${problem}). Nothing was erased. Repair the servers that \`drydock status\` names and run this again, or add --force to accept this risk`,
    );
  }
  step.logger.warn('continuing because of --force', { action: step.action, problem });
  return false;
}

function hasOtherVoter(members: readonly ListedMember[], name: string): boolean {
  return members.some((member) => member.votes && member.name !== name);
}

/** Returns a description of the response. */
async function requestRemoval({ platform, config }: Leaver, server: Address): Promise<string> {
  const path = `${membersPath}/${encodeURIComponent(config.name)}`;
  const request = { method: 'DELETE', path, headers: { connection: 'close' }, body: emptyBytes };
  try {
    const options = { tls: 'mutual', timeoutMillis: requestMillisMax } as const;
    const response = await platform.network.http.request(server, request, options);
    return textOf(parseObject(await readAll(response))['message']) || `status ${response.status}`;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return error.message;
  }
}

async function queryStanding({ platform, config, servers }: Leaver): Promise<Standing> {
  const options = { tls: 'mutual', timeoutMillis: queryMillisMax } as const;
  const standings = await Promise.all(
    servers.map(async (server): Promise<Standing> => {
      const { status, text = '' } = (await tryHttpGet(platform, server, membersPath, options)) ?? {};
      // Only its removal revokes the certificate of a server.
      if (status !== 200)
        return parseObject(encodeUtf8(text))['message'] === revokedMessage ? 'removed' : undefined;
      const members = JSON.parse(text) as readonly ListedMember[];
      return members.some(({ name }) => name === config.name) ? members : 'removed';
    }),
  );
  return standings.includes('removed') ? 'removed' : standings.find((each) => each !== undefined);
}
