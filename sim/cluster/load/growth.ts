/** Predicts when each growing amount reaches a limit, if all amounts keep their present rates. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { bytesOf, podResourcesOf } from '../../../src/kubelet/container/resources.ts';
import { objectLabel } from '../cluster-state.ts';
import { lastingContainers } from '../containers/pod-ports.ts';
import type { Growth } from '../containers/run-plan.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import type { ServiceNetwork } from '../traffic/service-network.ts';

/** When a container's use of a resource reaches its first limit. */
export interface Exhaustion {
  /** The label of the container's workload. */
  readonly workload: string;
  readonly container: string;
  /** `memory`, `disk`, `volume` or the name of a counter. */
  readonly resource: string;
  readonly atMillis: number;
}

/** What is free of a limit, and the containers whose use counts towards it. */
type Limit = readonly [free: number, users: readonly RunningContainer[]];

/** Returns the limit of a pod's cgroup, if it can be reached before those of its containers. */
export function podMemoryLimitOf({ spec }: Pod): number {
  return (spec.resources?.limits && podResourcesOf(spec).memoryLimitBytes) ?? Infinity;
}

/** `nodeBytesOf` returns the memory of a node. An amount that stops growing before its limit has no entry. */
export function exhaustionsOf(
  network: ServiceNetwork,
  nodeBytesOf: (node: string) => number,
): readonly Exhaustion[] {
  const all = network.containers().filter(({ model }) => model?.hasExited === false);
  const rates = new Map(all.map((one) => [one, ratesOf(one)]));
  const byNode = Map.groupBy(all, ({ facts }) => facts.node);
  const limitsOf = (running: RunningContainer, resource: string): readonly Limit[] => {
    const { node, podUid } = running.facts;
    const pod = network.podOf(running);
    const neighbours = byNode.get(node)!;
    const siblings = neighbours.filter(({ facts }) => facts.podUid === podUid);
    const within = (size: number, users: readonly RunningContainer[]): Limit => [
      users.reduce((free, one) => free - amountOf(one, resource), size),
      users,
    ];
    if (resource === 'memory')
      return [
        within(running.load!.memoryLimit, [running]),
        within(podMemoryLimitOf(pod), siblings),
        [nodeBytesOf(node) - network.world.host(node).processes.residentBytes, neighbours],
      ];
    const capacity = running.load!.holdings?.capacityOf(resource);
    if (capacity === undefined) return [];
    const users = all.filter(({ load }) => load?.holdings?.capacityOf(resource) === capacity);
    const shared: Limit = [capacity.isFull ? 0 : capacity.size - capacity.used, users];
    if (resource !== 'disk') return [shared];
    const own = bytesOf(running.container.resources?.limits?.['ephemeral-storage']) ?? Infinity;
    return [shared, within(own, [running]), within(podDiskLimitOf(pod), siblings)];
  };
  return all.flatMap((running) =>
    [...rates.get(running)!].flatMap(([resource, { untilMillis }]) => {
      const seconds = limitsOf(running, resource).map(
        ([free, users]) =>
          free / users.reduce((sum, one) => sum + (rates.get(one)!.get(resource)?.perSecond ?? 0), 0),
      );
      const atMillis = network.world.now + 1000 * Math.max(0, Math.min(...seconds));
      // The data on a volume outlasts the container.
      const endMillis = Math.min(untilMillis, resource === 'volume' ? Infinity : running.model!.endsAtMillis);
      if (atMillis >= endMillis) return [];
      const workload = objectLabel(running.load!.place.workload);
      return { workload, container: running.container.name, resource, atMillis };
    }),
  );
}

/** Returns the growing amounts of a container, by the name of their resource. */
function ratesOf({ model, load }: RunningContainer): ReadonlyMap<string, Growth> {
  const rates = new Map(load === undefined ? [] : model!.growth());
  for (const [name, perSecond] of load?.holdings?.leakRates() ?? [])
    rates.set(name, { perSecond: perSecond + (rates.get(name)?.perSecond ?? 0), untilMillis: Infinity });
  return rates;
}

function amountOf({ model, load }: RunningContainer, resource: string): number {
  return resource === 'memory' ? model!.memoryBytes : (load?.holdings?.amountOf(resource) ?? 0);
}

/** The kubelet evicts a pod whose containers together exceed the sum of the limits that are set. */
function podDiskLimitOf(pod: Pod): number {
  const limits = lastingContainers(pod).map(
    ({ resources }) => bytesOf(resources?.limits?.['ephemeral-storage']) ?? 0,
  );
  return limits.reduce((sum, bytes) => sum + bytes, 0) || Infinity;
}
