/** Finds what the loss of a failure domain, such as a node or a zone, does to an arrangement. */

import type { Node } from '../../src/api/types/node.ts';
import { keyOf } from '../../src/client/informer.ts';
import { shuffle, type Arrangement, type Run } from './arrange.ts';
import { servesClients } from './daemon-services.ts';
import { createStatusReader, groupByBudget, isHealthyIn, whyNotCreated } from './health.ts';
import { groupByApplication, type Inventory, type PlanPod } from './inventory.ts';
import { hindersReplacement } from './lost-pods.ts';
import { nameOf, zoneOf } from './nodes.ts';
import type { Loss, LossRisk } from './plan-types.ts';

/** A loss whose pods have not been scheduled again yet. */
interface Candidate extends Omit<Loss, 'unfit'> {
  readonly nodes: readonly Node[];
  /** The pods that need another node. */
  readonly pods: readonly PlanPod[];
}

/** The signs that a node's loss is the worst. Each selects an equal share of the losses that are scheduled. */
const suspicions: readonly ((candidate: Candidate) => number)[] = [
  ({ down, budgets }) => down.length + budgets.length,
  ({ pods }) => pods.filter(({ view }) => view.claims.length > 0).length,
  ({ pods }) => pods.filter(isSelective).length,
  // Squares favor the nodes with large pods, which are the hardest to place.
  ({ pods }) => pods.reduce((sum, { view }) => sum + view.shape.requests.milliCpu ** 2, 0),
  ({ pods }) => pods.reduce((sum, { view }) => sum + view.shape.requests.memoryBytes ** 2, 0),
];

/** Groups the nodes that fail together. `level` is `node`, `zone`, a label, or `LABEL=VALUE` for one domain. */
export function domainsOf(nodes: Iterable<Node>, level: string): ReadonlyMap<string, readonly Node[]> {
  const [key = '', only] = level.split('=');
  const domainOf = (node: Node): string | undefined => {
    if (level === 'node') return nameOf(node);
    return level === 'zone' ? zoneOf(node) : node.metadata.labels?.[key];
  };
  const members = [...nodes].filter(
    (node) => typeof domainOf(node) === 'string' && (only === undefined || domainOf(node) === only),
  );
  return Map.groupBy(members, (node) => domainOf(node)!);
}

/** Returns a function that tries the loss of some nodes, calls `inspect`, and then undoes the loss. */
export function createLossCheck<T>(
  run: Run,
  arrangement: Arrangement,
  inspect: () => T,
): (domain: string, nodes: readonly Node[]) => readonly [Loss, T] {
  const countLoss = createLossCounter(run, arrangement);
  return (domain, nodes) => reschedule(run, arrangement, countLoss(domain, nodes), inspect);
}

export function assessLosses(
  run: Run,
  arrangement: Arrangement,
  level: string,
  rescheduledMax = Infinity,
): LossRisk {
  const countLoss = createLossCounter(run, arrangement);
  const candidates = Array.from(domainsOf(arrangement.placement.nodes.values(), level), ([domain, nodes]) =>
    countLoss(domain, nodes),
  );
  const selected = selectSuspects(candidates, rescheduledMax);
  const losses = candidates
    .map((candidate): Loss => {
      const { domain, down, budgets } = candidate;
      return selected.has(candidate)
        ? reschedule(run, arrangement, candidate, () => undefined)[0]
        : { domain, down, budgets, unfit: [] };
    })
    .filter(({ down, budgets, unfit }) => down.length + budgets.length + unfit.length > 0)
    .toSorted(
      (a, b) =>
        harmCounts.Replicated(b) - harmCounts.Replicated(a) ||
        b.budgets.length - a.budgets.length ||
        b.unfit.length - a.unfit.length ||
        b.down.length - a.down.length,
    );
  return { domains: candidates.length, rescheduled: selected.size, losses };
}

/** The figures of a loss, by the last word of their metrics. */
export const harmCounts = {
  Down: ({ down }: Loss) => down.length,
  Replicated: ({ down }: Loss) => down.filter(({ isSingle }) => !isSingle).length,
  Single: ({ down }: Loss) => down.filter(({ isSingle }) => isSingle).length,
  Budgets: ({ budgets }: Loss) => budgets.length,
  Unfit: ({ unfit }: Loss) => unfit.length,
};

export function highestCount(risk: LossRisk | null, harm: keyof typeof harmCounts): number | undefined {
  return risk?.losses.reduce((most, loss) => Math.max(most, harmCounts[harm](loss)), 0);
}

function reschedule<T>(
  { seed, inventory }: Run,
  { placement }: Arrangement,
  { nodes, pods, ...loss }: Candidate,
  inspect: () => T,
): readonly [Loss, T] {
  const [unplaced, inspected] = placement.trial(() => {
    const terminating = pods.filter(hindersReplacement);
    const reasons = new Map(placement.tryWithout(nodes, shuffle(pods, seed), () => true, terminating).unfit);
    for (const pod of pods.filter((each) => !reasons.has(each))) {
      const reason = whyNotCreated(inventory, placement, pod);
      if (reason !== undefined) reasons.set(pod, reason);
    }
    return [reasons, inspect()] as const;
  });
  const unfit = [...unplaced]
    .filter(([pod]) => !pod.isPlaceholder)
    .map(([pod, reason]) => ({
      pod: pod.view.key,
      application: pod.application.name,
      node: placement.nodeOf(pod) ?? null,
      reason,
    }));
  return [{ ...loss, unfit }, inspected];
}

/** Returns a function that counts the replicas and budgets at the instant of a loss, before any pod is replaced. */
function createLossCounter(
  { inventory }: Run,
  { placement, unfit }: Arrangement,
): (domain: string, nodes: readonly Node[]) => Candidate {
  const podsOn = (nodes: readonly Node[]): readonly PlanPod[] =>
    nodes.flatMap((node) => placement.podsOn(node));
  const isHealthy = (pod: PlanPod): boolean => isHealthyIn(placement, pod);
  const all = [...podsOn([...placement.nodes.values()]), ...unfit.keys()];
  const replicas = groupByApplication(all.filter(isHealthy));
  const daemons = groupByApplication(inventory.nodes.flatMap((node) => inventory.podsOfNode(node)));
  const readStatus = createStatusReader(inventory, all);
  const statuses = new Map(
    Array.from(groupByBudget(all).keys(), (budget) => [budget, readStatus(budget, isHealthy)]),
  );
  return (domain, nodes) => {
    const pods = podsOn(nodes);
    const lost = pods.filter(isHealthy);
    const down = [...groupByApplication(lost)]
      .filter(
        ([application, group]) =>
          group.length === replicas.get(application)!.length && canBeDown(inventory, group[0]!),
      )
      .map(([application, group]) => ({
        application: application.name,
        replicas: group.length,
        isSingle:
          (application.spec?.replicas ??
            (inventory.replicas.get(application) ?? daemons.get(application) ?? group).length) <= 1,
      }))
      .toSorted((a, b) => b.replicas - a.replicas);
    const budgets = Array.from(groupByBudget(lost), ([budget, { length }]) => {
      const { currentHealthy = 0, desiredHealthy = 0 } = statuses.get(budget)!;
      return {
        budget: keyOf(budget),
        healthy: Math.max(0, currentHealthy - length),
        required: desiredHealthy,
      };
    }).filter(({ healthy, required }) => healthy < required);
    return { domain, nodes, down, budgets, pods: pods.filter((pod) => !pod.belongsToNode) };
  };
}

export function canBeDown(inventory: Inventory, pod: PlanPod): boolean {
  const { kind } = pod.application;
  if (kind === 'DaemonSet') return servesClients(inventory, pod);
  return !pod.belongsToNode && !pod.isPlaceholder && kind !== 'Job';
}

function selectSuspects(candidates: readonly Candidate[], countMax: number): ReadonlySet<Candidate> {
  const rankings = suspicions.map((suspicion) =>
    candidates
      .map((candidate) => ({ candidate, score: suspicion(candidate) }))
      .toSorted((a, b) => b.score - a.score),
  );
  const interleaved = candidates.flatMap((_, rank) => rankings.map((ranking) => ranking[rank]!.candidate));
  return new Set([...new Set(interleaved)].slice(0, countMax));
}

function isSelective({ view: { shape } }: PlanPod): boolean {
  const { nodeSelector, affinity, hostPorts, gpu } = shape;
  return (
    gpu !== undefined || hostPorts.length > 0 || Object.keys({ ...nodeSelector, ...affinity }).length > 0
  );
}
