import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { GuestLookup } from '../guests/scenario-guest.ts';
import type { ClusterLoad } from '../load/cluster-load.ts';
import type { FactSink } from '../observations.ts';
import { BehaviourEffects } from './behaviour-effects.ts';
import type { Behaviour, UsageStep } from './behaviour.ts';
import type { RunningContainer } from './running-container.ts';
import type { DependencyCalls } from '../traffic/dependency-calls.ts';
import type { ServiceNetwork } from '../traffic/service-network.ts';

/** The containers of all nodes. It reports their changes, and holds the state that behaviours share. */
export class ClusterContainers {
  readonly behaviours: readonly Behaviour[];
  readonly effects: BehaviourEffects;
  readonly guests: GuestLookup | undefined;
  readonly startDefault: (() => string | undefined) | undefined;
  readonly network: ServiceNetwork;
  readonly calls: DependencyCalls;
  readonly load: ClusterLoad;
  readonly sink: FactSink | undefined;
  readonly #running = new Set<RunningContainer>();
  /** The number of exits that behaviours have caused, by `exitKey`. */
  readonly #exits = new Map<string, number>();

  constructor(
    behaviours: readonly Behaviour[],
    calls: DependencyCalls,
    load: ClusterLoad,
    sink: FactSink | undefined,
    guests?: GuestLookup,
    startDefault?: () => string | undefined,
  ) {
    this.network = calls.network;
    this.calls = calls;
    this.load = load;
    this.guests = guests;
    this.startDefault = startDefault;
    this.behaviours = behaviours;
    this.effects = new BehaviourEffects(behaviours);
    this.sink = sink;
  }

  get ready(): readonly RunningContainer[] {
    return [...this.#running].filter(({ facts }) => facts.ready);
  }

  report(change: 'started' | 'readiness' | 'ended', running: RunningContainer): void {
    if (change === 'ended') this.#running.delete(running);
    else this.#running.add(running);
    if (change !== 'readiness') this.network.containerChanged(running, change === 'ended');
    this.sink?.emit({ type: 'container-changed', change, process: running.facts });
    const { behaviour } = running;
    const load = sharedLoadOf(behaviour);
    if (load === undefined) return;
    for (const peer of this.#running)
      if (peer !== running && sharedLoadOf(peer.behaviour) === load) peer.model?.update();
  }

  exitsOf(pod: Pod, container: Container): number {
    return this.#exits.get(exitKey(pod, container)) ?? 0;
  }

  countExit(pod: Pod, container: Container): void {
    this.#exits.set(exitKey(pod, container), this.exitsOf(pod, container) + 1);
  }
}

/** The containers for which this returns the same step divide its load. */
export function sharedLoadOf({ cpu, memory }: Behaviour = {}): UsageStep | undefined {
  const steps: readonly UsageStep[] = [cpu, memory].flatMap((usage) =>
    typeof usage === 'object' ? usage : [],
  );
  return steps.find(({ shared }) => shared === true);
}

/** A pod that is never restarted is retried as a new pod, so its exits count for its controller. */
function exitKey({ metadata, spec }: Pod, { name }: Container): string {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  return `${(spec.restartPolicy === 'Never' ? owner?.uid : undefined) ?? metadata.uid} ${name}`;
}
