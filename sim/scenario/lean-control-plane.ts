/** Decides which parts of a scenario need the full control plane, because they concern Raft or its disk. */

import { groupOf } from '../checks/metrics/bounds.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';
import { storeCheckers } from '../checks/checkers/registry.ts';
import type { Report } from '../cluster/input/schema.ts';
import { leaseRoles, type Role } from '../cluster/roles.ts';
import { actions } from './action-registry.ts';
import type { RawScenario } from './raw-scenario.ts';
import { clusterSettings } from './cluster-settings.ts';

export const leanNotice =
  "the control plane is lean, so Raft, the store's disk and failover between servers are not tested";

const storeWorkloads = [
  'kv',
  'watch',
  'lease',
  'lock',
  'auth',
  'snapshot',
  'membership',
  'requests',
] as const;
/** The crash points and rare branches that a lean control plane still reaches. */
const leanPoints = /^(client|leader-elector|watch)\./;

type Need = readonly [path: YamlPath, reason: string];

/** Reports the parts of a scenario with `control-plane: lean` that it cannot run. */
export function validateLeanControlPlane(raw: RawScenario, report: Report): void {
  for (const [path, reason] of needsOf(raw))
    report(
      path,
      ` needs the full control plane, because ${reason}; change it, or remove \`control-plane: lean\``,
    );
}

export function canBeLean(raw: RawScenario): boolean {
  return [...needsOf(raw)].length === 0;
}

function* needsOf(raw: RawScenario): Iterable<Need> {
  const { cluster, modes = [], workload = {}, expect } = raw;
  if (modes.includes('real')) yield [['modes'], 'it includes real processes'];
  const { servers = 1 } = cluster;
  if ((typeof servers === 'number' ? servers : servers.reduce((sum, { count = 1 }) => sum + count, 0)) > 1)
    yield [['cluster', 'servers'], 'it has more than one server'];
  for (const key of Object.keys(cluster))
    if (clusterSettings[key]?.lean !== true)
      yield [
        ['cluster', key],
        key === 'suspicion' ? 'it relies on Raft' : "it configures the store's members",
      ];
  for (const name of storeWorkloads) if (name in workload) yield [['workload', name], 'it tests the store'];
  if (workload.compact?.defragment === true)
    yield [['workload', 'compact', 'defragment'], "it uses the store's disk"];
  yield* needsOfTimeline(raw);
  const ofStore = new Set<string>([...storeCheckers, 'watch-gap-free']);
  for (const [i, name] of (expect.always ?? []).entries()) {
    if (typeof name === 'string' && ofStore.has(name))
      yield [['expect', 'always', i], `${name} checks the store`];
  }
  for (const name of Object.keys(expect.bounds ?? {}))
    if (!['services', 'health', 'api-load', 'lists'].includes(groupOf(name)))
      yield [['expect', 'bounds', name], 'it checks the store'];
  for (const [i, final] of (expect.finally ?? []).entries()) {
    for (const name of ['converged', 'release'])
      if (name in final) yield [['expect', 'finally', i, name], "it compares the store's members"];
  }
}

function* needsOfTimeline({ cluster: { servers }, timeline = [] }: RawScenario): Iterable<Need> {
  const zone = typeof servers === 'object' ? servers[0]?.zone : undefined;
  const serverRoles = new Set(['leader', 'servers', 'server-1', ...leaseRoles.keys()]);
  const isServer = (role: Role): boolean =>
    typeof role === 'string' ? serverRoles.has(role) : zone !== undefined && role.zone === zone;
  for (const [i, step] of timeline.entries()) {
    const action = actions.find(({ name }) => name in step);
    if (action === undefined) continue;
    const value = step[action.name];
    const path = ['timeline', i, action.name];
    const hitsServer = action.roles(value).some(isServer);
    if (hitsServer && step.as !== undefined) serverRoles.add(step.as);
    const { point, disks = false, raft = false } = action.touches(value);
    if (raft) yield [path, 'it acts on Raft'];
    else if (point !== undefined && !leanPoints.test(point)) yield [path, `${point} is in the store`];
    else if (hitsServer && disks) yield [path, "it affects the store's disk"];
  }
}
