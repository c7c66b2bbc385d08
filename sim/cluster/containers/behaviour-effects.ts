import type { Container } from '../../../src/api/types/pod.ts';
import { appliedEntries, probeKinds, type Behaviour, type PodLike, type ProbeKind } from './behaviour.ts';

/** The path to a part of a behaviour that happens at some time. The other keys only describe a container. */
export type BehaviourEvent =
  | readonly ['exit']
  | readonly ['serve']
  | readonly ['fail', ProbeKind | 'pull']
  | readonly ['cpu' | 'memory', step: number]
  | readonly ['uses', step: number, name: string];

/** Records which behaviours a run has used, and which of their events have happened. */
export class BehaviourEffects {
  /** Called when an event of a behaviour happens for the first time. */
  onFirst: ((behaviour: Behaviour, event: BehaviourEvent, container: Container) => void) | undefined;
  readonly #behaviours: readonly Behaviour[];
  readonly #happened = new Map<Behaviour, Set<string>>();
  /** The behaviours whose `memory` was in use by a container that was OOMKilled. */
  readonly #outOfMemory = new Set<Behaviour>();

  constructor(behaviours: readonly Behaviour[]) {
    this.#behaviours = behaviours;
  }

  /** Records that a container follows its behaviours, and that `event` has happened to it. */
  record(pod: PodLike, container: Container, event?: BehaviourEvent): void {
    const entries = appliedEntries(this.#behaviours, pod, container);
    for (const entry of entries) if (!this.#happened.has(entry)) this.#happened.set(entry, new Set());
    const owner = event && entries.find((entry) => event[0] in entry);
    if (event === undefined || owner === undefined) return;
    const happened = this.#happened.get(owner)!;
    if (!happened.has(event.join())) this.onFirst?.(owner, event, container);
    happened.add(event.join());
  }

  /** Records an OOM kill. It is the effect of the behaviour's `memory`, although it prevents the later steps. */
  recordMemoryKill(pod: PodLike, container: Container): void {
    const owner = appliedEntries(this.#behaviours, pod, container).find((entry) => 'memory' in entry);
    if (owner !== undefined && this.#happened.get(owner)?.has('memory,0') === true)
      this.#outOfMemory.add(owner);
  }

  /** Returns why a behaviour has not taken its full effect so far, or undefined if it has. */
  missing(behaviour: Behaviour): string | undefined {
    const happened = this.#happened.get(behaviour);
    if (happened === undefined && behaviour.fail?.pull === undefined)
      return 'no container that it matches has started';
    const missed = eventsOf(behaviour)
      .filter((event) => happened?.has(event.join()) !== true)
      .filter(([key]) => key !== 'memory' || !this.#outOfMemory.has(behaviour));
    return missed.length === 0 ? undefined : missed.map(describeMissed).join('; ');
  }
}

function eventsOf(behaviour: Behaviour): readonly BehaviourEvent[] {
  const { exit, fail = {}, guessed = [] } = behaviour;
  const events: BehaviourEvent[] = typeof exit === 'object' ? [['exit']] : [];
  if (behaviour.serve !== undefined) events.push(['serve']);
  for (const kind of [...probeKinds, 'pull'] as const) if (kind in fail) events.push(['fail', kind]);
  for (const resource of ['cpu', 'memory'] as const) {
    const usage = behaviour[resource];
    if (typeof usage === 'object') events.push(...usage.map((_, step) => [resource, step] as const));
  }
  for (const [name, usage] of Object.entries(behaviour.uses ?? {}))
    if (typeof usage === 'object') events.push(...usage.map((_, step) => ['uses', step, name] as const));
  return events.filter(([key]) => !guessed.includes(key));
}

function describeMissed([key, part, name]: BehaviourEvent): string {
  if (key === 'exit') return 'no container was running at the time of `exit`';
  if (key === 'serve') return 'no request or probe reached a container with `serve`';
  if (key !== 'fail')
    return `no container was running at the time of \`${name === undefined ? key : `uses.${name}`}[${part}]\``;
  return part === 'pull'
    ? 'no node pulled the image during `fail.pull`'
    : `during \`fail.${part}\`, no container was running that has such a probe or received a request`;
}
