/**
 * Completes the flags of a local cluster from its saved plan, from what the machine supports, and from free
 * ports.
 *
 * Invariants:
 * - A cluster keeps the mode in which it was created. If its namespaces or IDs are unavailable, that is an
 *   error.
 * - A free port is only observed, not reserved, so a later bind can still fail.
 */

import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { loopbackCost, probeNamespaces, type Missing } from '../namespaces/support.ts';
import { hasOtherUsers, type IdMapping } from '../namespaces/user-namespace.ts';
import { checkPortsFree, reserveLoopbackBlocks, tryBind } from '../ports.ts';
import { readHostNetworks } from '../range-overlap.ts';
import { loadOrPlan, readSavedPlan } from './cluster-files.ts';
import { apiAddressesOf, loopbackBlocksPerCluster, planDefaults, publicationsOf } from './cluster-plan.ts';
import type { ClusterPlan, SavedPlan } from './cluster-plan.ts';
import type { Remarks } from './host-control.ts';
import { describeOverlaps } from './machine-overlaps.ts';
import { parsePublications } from './publications.ts';
import type { ClusterFile } from './cluster-definition.ts';
import { usageError } from '../options.ts';

/** A cluster on the loopback uses 36 ports at most. */
const portsPerCluster = 40;
/** With this many attempts, the chosen ports stay below those of tests, node ports and outgoing connections. */
const portAttemptsMax = 250;
const publishRemedy = 'choose another port with --publish';
const loopbackBlocks = [96, 128, 160, 192, 32, 64];

/** The unparsed flags of a local cluster. One that is absent keeps its saved value, or gets one that works. */
export interface ClusterFlags {
  readonly servers?: string | undefined;
  readonly agents?: string | undefined;
  readonly basePort?: string | undefined;
  readonly loopbackBlock?: string | undefined;
  readonly policy?: string | undefined;
  readonly publish?: readonly string[] | undefined;
  /** Without it, the definition of the last start stays. */
  readonly file?: ClusterFile | undefined;
  /** Whether a new cluster runs in namespaces if the machine allows that. */
  readonly prefersNamespaces: boolean;
  /** The plans of other clusters, whose ports and addresses stay theirs while they are stopped. */
  readonly others?: readonly SavedPlan[];
}

/** Writes nothing. @throws UserError */
export async function choosePlan(
  dataDirectory: string,
  flags: ClusterFlags,
): Promise<Remarks & { readonly plan: ClusterPlan }> {
  const { file } = flags;
  rejectRepeatedCounts(flags);
  const notices = [...(file?.notices ?? [])];
  const notify = (line: string): void => void notices.push(line);
  const saved = readSavedPlan(dataDirectory);
  const publish = flags.publish ?? saved?.namespaces?.publish ?? [];
  const published = new Set([...publish, ...((file ?? saved)?.definition?.publish ?? [])]);
  parsePublications([...published]);
  const wantsNamespaces = saved === undefined ? flags.prefersNamespaces : saved.namespaces !== undefined;
  const networks =
    saved === undefined && wantsNamespaces
      ? readHostNetworks(createOsPlatform({ hostname: 'drydock-local' }))
      : [];
  // A cluster on the loopback stays there, but the user should learn whether a new one could do better.
  const support = wantsNamespaces || flags.prefersNamespaces ? await probeNamespaces() : undefined;
  const ids = wantsNamespaces ? support?.ids : undefined;
  const missing = support !== undefined && support.ids === ids ? support.missing : [];
  if (ids === undefined && missing.length === 0)
    notify(`Warning: ${loopbackCost}. A new cluster of \`drydock local\` has none of these limits.`);
  if (saved?.namespaces !== undefined) checkIds(dataDirectory, saved.namespaces.ids, ids, missing, notify);
  if (ids === undefined && published.size > 0)
    notify('--publish is not used, because Services of the loopback mode have their own ports on 127.0.0.1');
  if (ids !== undefined && flags.prefersNamespaces && flags.loopbackBlock !== undefined)
    notify('--loopback-block is not used, because this cluster has a network of its own');
  if (ids !== undefined) notices.push(...describeOverlaps(file?.definition, await networks));
  const others = flags.others ?? [];
  const loopbackBlock =
    flags.loopbackBlock ??
    saved?.loopbackBlock ??
    (ids === undefined ? await findFreeBlock(others) : undefined);
  const planAt = (basePort: string | number): ClusterPlan =>
    loadOrPlan(dataDirectory, {
      servers: String(flags.servers ?? file?.servers ?? saved?.servers ?? planDefaults.servers),
      agents: String(flags.agents ?? saved?.agents ?? planDefaults.agents),
      basePort: String(basePort),
      loopbackBlock: String(loopbackBlock ?? planDefaults.loopbackBlock),
      policy: flags.policy,
      file,
      namespaces: ids && { ids, publish },
    });
  const preferred = planAt(flags.basePort ?? saved?.basePort ?? planDefaults.basePort);
  if (flags.basePort !== undefined || saved?.loopbackBlock !== undefined)
    return { plan: preferred, missing, notices };
  for (let attempt = 0; attempt < portAttemptsMax; attempt++) {
    const plan = attempt === 0 ? preferred : planAt(planDefaults.basePort + attempt * portsPerCluster);
    const { basePort } = plan.settings;
    if (others.some((other) => Math.abs(other.basePort - basePort) < portsPerCluster)) continue;
    if ((await Promise.all(listenAddressesOf(plan).map(tryBind))).some(Boolean)) continue;
    if (attempt > 0 && (saved !== undefined || flags.others === undefined))
      notify(`port ${preferred.settings.basePort} is in use, so the API has port ${basePort}`);
    return { plan, missing, notices };
  }
  throw new UserError('failed to find free ports for the cluster: specify --base-port');
}

/** The file is applied again at later starts, which would undo such a flag. */
function rejectRepeatedCounts({ file, servers, agents }: ClusterFlags): void {
  const counts = [
    ['servers', servers, file?.servers],
    ['agents', agents, file?.nodes?.length],
  ] as const;
  for (const [name, flag, stated] of counts) {
    if (flag !== undefined && stated !== undefined && Number(flag) !== stated)
      throw usageError(
        `--${name} ${flag} conflicts with cluster.${name} in ${file!.definition.path}: change the file instead`,
      );
  }
}

/** A cluster's files keep their owners, so it may gain subordinate IDs, but must not lose or change them. */
function checkIds(
  dataDirectory: string,
  saved: IdMapping,
  present: IdMapping | undefined,
  [missing]: readonly Missing[],
  notify: (line: string) => void,
): void {
  const retains = (kind: keyof IdMapping): boolean =>
    saved[kind].every((range, i) => {
      const { outside, count = 0 } = present?.[kind][i] ?? {};
      return outside === range.outside && count >= range.count;
    });
  if (!retains('uids') || !retains('gids')) {
    const cause = missing
      ? `${missing.what} (${missing.cause}): ${missing.remedy}`
      : 'the user and the subordinate IDs that it was created with: restore them in /etc/subuid and /etc/subgid';
    throw new UserError(`the cluster in ${dataDirectory} needs ${cause}`);
  }
  if (!hasOtherUsers(saved) && hasOtherUsers(must(present)))
    notify(
      'the cluster now has subordinate IDs; the files of its present images belong to root until you remove them and import them again',
    );
}

async function findFreeBlock(others: readonly SavedPlan[]): Promise<number> {
  for (const block of loopbackBlocks) {
    if (others.some(({ loopbackBlock }) => loopbackBlock === block)) continue;
    try {
      (await reserveLoopbackBlocks(block, loopbackBlocksPerCluster, ''))();
      return block;
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
    }
  }
  throw new UserError('failed to find free loopback addresses for the cluster: delete another cluster');
}

function listenAddressesOf({ settings, servers, agents }: ClusterPlan): readonly Address[] {
  if (settings.namespaces !== undefined) {
    const api = apiAddressesOf(settings);
    return [api.front, ...api.servers.map(({ apiListen }) => apiListen)];
  }
  return [
    ...servers.flatMap(({ apiListen, members }, i) => [apiListen, members[i]!.peerAddress]),
    ...agents.map(({ kubeletListen }) => kubeletListen),
  ];
}

function publishedAddressesOf({ settings }: ClusterPlan): readonly Address[] {
  const texts = settings.namespaces === undefined ? [] : publicationsOf(settings);
  return parsePublications(texts).map(({ listen }) => listen);
}

/** Checks the ports of `plan` that the cluster does not have with `present`, and does not relay. @throws UserError */
export async function checkNewPorts(
  plan: ClusterPlan,
  present: ClusterPlan,
  relayed: readonly number[],
): Promise<void> {
  const addresses = [...listenAddressesOf(present), ...publishedAddressesOf(present)];
  const own = new Set([...addresses.map(({ port }) => port), ...relayed]);
  const isNew = ({ port }: Address): boolean => !own.has(port);
  await checkPortsFree(listenAddressesOf(plan).filter(isNew), 'choose other ports with --base-port');
  await checkPortsFree(publishedAddressesOf(plan).filter(isNew), publishRemedy);
}

/**
 * Checks that the cluster's ports are free, and reserves its loopback addresses until the returned function is called.
 *
 * @throws UserError
 */
export async function reservePorts(dataDirectory: string, plan: ClusterPlan): Promise<() => void> {
  const { loopbackBlock } = plan.settings;
  // On the loopback, an existing cluster's ports and addresses are fixed, so changing them requires another directory.
  const isFixed = readSavedPlan(dataDirectory)?.loopbackBlock !== undefined;
  const suffix = isFixed ? ' and another --data-dir' : '';
  await checkPortsFree(listenAddressesOf(plan), `choose other ports with --base-port${suffix}`);
  await checkPortsFree(publishedAddressesOf(plan), publishRemedy);
  if (loopbackBlock === undefined) return () => {};
  const remedy = `choose others with --loopback-block${suffix}`;
  return await reserveLoopbackBlocks(loopbackBlock, loopbackBlocksPerCluster, remedy);
}
