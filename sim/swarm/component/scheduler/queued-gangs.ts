import { equalJson } from '../../../../src/api/formats/json.ts';
import { isPodActive, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { nodes } from '../../../../src/client/resources.ts';
import type { Input } from '../../../../src/scheduler/core.ts';
import type { SchedulerAction } from '../../../../src/scheduler/create-core.ts';
import { elasticAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import { placementProblem } from '../../../checks/checkers/cluster/placement.ts';
import { selects } from '../../../checks/checkers/cluster/scheduling-rules.ts';
import type { Exemptions } from '../../../cluster/exemptions.ts';
import { gangOfPod, unitOf, type Term } from './term.ts';

/** How long a queue policy keeps the nodes that it has selected for a job whose pods are not bound. */
const selectionMillis = 120_000;

type Spread = NonNullable<Pod['spec']['topologySpreadConstraints']>;

/** The binding of a member of a gang. */
export interface GangBinding {
  readonly pod: Pod;
  readonly node: string;
  /** The scheduler's time, or that of its earliest overdue timer, because it binds before it handles timers. */
  readonly atMillis: number;
}

/** Checks the gangs of a queue policy, which selects their nodes some time before the core binds them. */
export class QueuedGangs {
  readonly #term: Term;
  readonly #exemptions: Exemptions;
  /** The last version of each pod that has not finished, by UID. */
  readonly #pods = new Map<string, Pod>();
  /** The versions that stopped counting for spread constraints, because they finished or got other labels. */
  readonly #past: { readonly pod: Pod; readonly untilMillis: number }[] = [];
  /** By gang, when a member last changed, and when a node last changed while the gang waited. */
  readonly #memberChangedAtMillis = new Map<string, number>();
  readonly #nodeChangedAtMillis = new Map<string, number>();
  /** By gang and size, a pod of each resize after which the gang has not started at that size. */
  readonly #resizes = new Map<string, Pod>();
  /** The pods that a resize can name, by UID. */
  readonly #everSeen = new Map<string, Pod>();
  #hasDecided = false;

  constructor(term: Term, exemptions: Exemptions) {
    this.#term = term;
    this.#exemptions = exemptions;
  }

  /** Returns a pod of each job that has never started at a size that the policy gave it. */
  unfinishedResizes(): Pod[] {
    return [...this.#resizes.values()];
  }

  observeInput(input: Input): void {
    const { atMillis } = input;
    this.#hasDecided ||= input.type === 'decide';
    if ((input.type === 'node' || input.type === 'node-gone') && this.#hasDecided)
      for (const pod of this.#pods.values()) this.#nodeChangedAtMillis.set(unitOf(pod), atMillis);
    if (input.type !== 'pod' && input.type !== 'pod-gone') return;
    const { pod } = input;
    const { uid, labels } = pod.metadata;
    const before = this.#pods.get(uid);
    const hasEnded = input.type === 'pod-gone' || isPodTerminal(pod);
    const isRelabelled = before !== undefined && !equalJson(before.metadata.labels, labels);
    this.#everSeen.set(uid, pod);
    if (hasEnded) this.#pods.delete(uid);
    else this.#pods.set(uid, pod);
    if (before === undefined) return;
    if (hasEnded || isRelabelled) this.#past.push({ pod: before, untilMillis: atMillis });
    if (hasEnded || isRelabelled || !isPodActive(pod) || !equalJson(before.spec, pod.spec))
      for (const one of [before, pod]) this.#memberChangedAtMillis.set(unitOf(one), atMillis);
  }

  observeAction(action: SchedulerAction): void {
    const request = (uid: string, size: number | undefined): void => {
      const pod = this.#everSeen.get(uid);
      if (pod && size !== undefined) this.#resizes.set(`${unitOf(pod)} ${size}`, pod);
    };
    if (action.type === 'resize') request(action.pod.uid, action.podCount);
    if (action.type === 'preempt') request(action.victim.uid, action.nextPodCount);
    const bound = action.type === 'bind' ? this.#everSeen.get(action.pod.uid) : undefined;
    if (bound) this.#resizes.delete(`${unitOf(bound)} ${this.#othersOf(bound).length + 1}`);
  }

  /** Reports whether the gang has enough placed pods. */
  isWhole(binding: GangBinding): boolean {
    const { pod } = binding;
    const { key, podCountMin } = gangOfPod(pod)!;
    // The labels of a Job that has shrunk do not change.
    const elasticMin = Number(pod.metadata.annotations?.[elasticAnnotations.min]) || Infinity;
    return (
      this.#othersOf(pod).length + 1 >= Math.min(podCountMin, elasticMin) ||
      this.#exemptions.grant('exempt-changed-gang', key, this.#hasChanged(binding))
    );
  }

  /** Returns the constraint that the pod violates among the members of its gang. */
  placementProblem(binding: GangBinding): string | undefined {
    const { pod, atMillis } = binding;
    const key = unitOf(pod);
    const spread = pod.spec.topologySpreadConstraints ?? [];
    const problem = this.#problemWith(spread, binding);
    if (problem === undefined) return undefined;
    // A pending pod counts, because the policy may have selected its node.
    const outsiders = [
      ...this.#pods.values(),
      ...this.#past.flatMap((one) => (atMillis <= one.untilMillis + selectionMillis ? one.pod : [])),
    ].filter((one) => one.metadata.namespace === pod.metadata.namespace && unitOf(one) !== key);
    const own = spread.filter(
      ({ labelSelector }) => !outsiders.some(({ metadata }) => selects(labelSelector, metadata.labels)),
    );
    const isExempt =
      this.#exemptions.grant('exempt-shared-spread', key, this.#problemWith(own, binding) === undefined) ||
      this.#exemptions.grant(
        'exempt-changed-gang',
        key,
        this.#hasChanged(binding, this.#nodeChangedAtMillis.get(key)),
      );
    return isExempt ? undefined : `the gang of ${keyOf(pod)} was placed, but ${problem}`;
  }

  #problemWith(topologySpreadConstraints: Spread, { pod, node }: GangBinding): string | undefined {
    const { nodeAffinity } = pod.spec.affinity ?? {};
    const affinity = { ...(nodeAffinity && { nodeAffinity }) };
    const spec = { ...pod.spec, affinity, topologySpreadConstraints };
    const { objects } = this.#term.seen;
    return placementProblem(
      objects,
      { ...pod, spec },
      objects.get(nodes, undefined, node)!,
      this.#othersOf(pod),
    );
  }

  /** Reports whether the gang can have changed since its nodes were selected. A running gang keeps its nodes. */
  #hasChanged({ pod, atMillis }: GangBinding, nodeChangedAtMillis = -Infinity): boolean {
    const memberChangedAtMillis = this.#memberChangedAtMillis.get(unitOf(pod)) ?? -Infinity;
    return (
      atMillis <= Math.max(memberChangedAtMillis, nodeChangedAtMillis) + selectionMillis ||
      this.#othersOf(pod).some((one) => one.pod.spec.nodeName !== undefined)
    );
  }

  #othersOf(pod: Pod) {
    return this.#term
      .placed()
      .filter((one) => one.pod.metadata.uid !== pod.metadata.uid && unitOf(one.pod) === unitOf(pod));
  }
}
