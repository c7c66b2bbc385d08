import { isAccessibleFrom } from '../../src/api/storage/binding.ts';
import type { Node } from '../../src/api/types/node.ts';
import { must } from '../../src/base/assert.ts';
import { SchedulerCore, type Action } from '../../src/scheduler/core.ts';
import { SchedulingCycle } from '../../src/scheduler/cycle/cycle.ts';
import { unresolvable, type Plugin, type Profile } from '../../src/scheduler/framework.ts';
import { PolicyError } from '../../src/scheduler/policies/policy-error.ts';
import type { NodeView } from '../../src/scheduler/state/node-view.ts';
import type { PodView } from '../../src/scheduler/state/pod-view.ts';
import { demandOf, measure } from '../scheduling/usage/model.ts';
import { identityOf, nextViewOf, type Inventory, type PlanPod, type PlanView } from './inventory.ts';
import { csiNodeNameOf, nameOf, withTaint } from './nodes.ts';

/** Only a policy that keeps nominating or holding the same pods needs more cycles than this for each. */
const cyclesPerPodMax = 100;
/** Bounds the retries of rejected pods, and so the length of a chain of affinities or preemptions. */
const roundsMax = 20;

const cordonTaint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' } as const;
const lostTaint = { key: 'node.kubernetes.io/unreachable', value: 'lost', effect: 'NoSchedule' } as const;
const lost = unresolvable('node(s) were lost');
const cannotStart = unresolvable('node(s) lacked the platform or the software that the pod needs');

/** Keeps even the pods that tolerate every taint off a lost node, because they would not run there. */
const lostNodes: Plugin = {
  name: 'LostNodes',
  reads: 'node-spec',
  filter: (_, { taints }) => (taints.includes(lostTaint) ? lost : undefined),
};

export interface Scheduled {
  /** The pods that are left without a node, with the reason. They include victims of preemption. */
  readonly unfit: ReadonlyMap<PlanPod, string>;
  readonly preempted: ReadonlySet<PlanPod>;
}

const isHarmless = ({ unfit, preempted }: Scheduled): boolean => unfit.size + preempted.size === 0;

/** Nodes and their pods in a scheduler core, which decides every question of fit. */
export class Placement {
  readonly #core: SchedulerCore;
  readonly #profile: Profile;
  /** Runs the filters on all nodes, without placing a pod. */
  #dryRun: SchedulingCycle | undefined;
  readonly #nodes = new Map<string, Node>();
  readonly #byUid = new Map<string, PlanPod>();
  readonly #bound = new Map<PlanPod, PodView>();
  /** During a trial, the earlier binding of each pod that has changed. */
  #undo: Map<PlanPod, PodView | undefined> | undefined;
  /** The target of the current `move`. */
  #onlyNode: string | undefined;
  #nowMillis = 0;
  readonly #traits: Inventory['traits'];
  /** One node for each combination of traits. */
  readonly #samples = new Map<string, Node>();
  #isBlind = false;

  constructor(profile: Profile, seed: number, { objects, traits }: Inventory) {
    const startable: Plugin = {
      name: 'NodeTraits',
      preFilter: (view) => {
        const { needs } = view as PlanView;
        const isMet = (node: Node): boolean => traits.whyUnmet(needs, node) === undefined;
        if (this.#isBlind || [...this.#samples.values()].every(isMet)) return undefined;
        return { filter: ({ name }) => (isMet(this.#nodes.get(name)!) ? undefined : cannotStart) };
      },
    };
    const direction: Plugin = {
      name: 'Direction',
      preFilter: ({ nominatedNode }) => {
        if (this.#onlyNode !== undefined) return { nodeNames: new Set([this.#onlyNode]) };
        // Without any such filter, the cycle takes a shortcut that does not try the pod's target first.
        return nominatedNode === undefined ? undefined : { filter: () => undefined };
      },
    };
    const plugins = [
      ...[lostNodes, direction, startable].map((plugin) => ({ plugin, weight: 0 })),
      ...profile.plugins,
    ];
    this.#profile = profile;
    this.#traits = traits;
    this.#core = new SchedulerCore({
      profiles: new Map([['default-scheduler', { ...profile, plugins }]]),
      seed,
    });
    for (const input of objects) this.#core.step({ ...input, atMillis: 0 });
  }

  get nodes(): ReadonlyMap<string, Node> {
    return this.#nodes;
  }

  viewOf(node: Node): NodeView {
    return must(this.#core.node(nameOf(node)));
  }

  podsOn(node: Node): readonly PlanPod[] {
    return Array.from(this.viewOf(node).pods.keys(), (uid) => must(this.#byUid.get(uid)));
  }

  nodeOf(pod: PlanPod): string | undefined {
    return this.#bound.get(pod)?.nodeName;
  }

  /** Returns the nodes that accept a pod which is not placed. */
  feasibleNodes(view: PlanView): readonly Node[] {
    return this.#filter(view, (cycle, pod) => cycle.feasible(pod, this.#core.snapshot()));
  }

  /** For a pod that fits no node, returns those that may accept it without some of their pods. */
  resolvableNodes(view: PlanView): readonly Node[] {
    return this.#filter(view, (cycle, pod) => {
      const decision = cycle.decide(pod, this.#core.snapshot());
      return decision.type === 'unschedulable' ? decision.resolvable : [];
    });
  }

  #filter(
    view: PlanView,
    select: (cycle: SchedulingCycle, pod: PodView) => readonly NodeView[],
  ): readonly Node[] {
    this.#dryRun ??= new SchedulingCycle({ ...this.#profile, sampling: 'all' }, () => 0);
    const selected = select(this.#dryRun, { ...view, nodeName: undefined, nominatedNode: undefined });
    const nodes = selected.map(({ name }) => must(this.#nodes.get(name)));
    return nodes.filter((node) => this.#traits.whyUnmet(view.needs, node) === undefined);
  }

  /** Runs `work` with a scheduler that ignores node traits, as a real one does. `findMisplaced` shows the harm. */
  blindly<T>(work: () => T): T {
    this.#isBlind = true;
    const result = work();
    this.#isBlind = false;
    return result;
  }

  /** Returns those of the pods that have a node on which they cannot start, with the reason. */
  findMisplaced(pods: Iterable<PlanPod>): ReadonlyMap<PlanPod, string> {
    const misplaced = new Map<PlanPod, string>();
    for (const pod of pods) {
      const node = this.#nodes.get(this.nodeOf(pod) ?? '');
      const reason = node && this.#traits.whyUnmet(pod.view.needs, node);
      if (reason !== undefined)
        misplaced.set(pod, `the scheduler can choose a node where it cannot start: ${reason}`);
    }
    return misplaced;
  }

  /** Adds a node with pods that already run on it, whether or not they fit. */
  addNode(node: Node, pods: readonly PlanPod[]): void {
    this.#nodes.set(nameOf(node), node);
    this.#samples.set(this.#traits.describe(node), node);
    this.#setNode(node);
    const [name, source] = [nameOf(node), csiNodeNameOf(node)];
    const value = source === name ? undefined : this.#core.snapshot().objects.volumeLimits.get(source);
    if (value)
      this.#core.step({ type: 'object', kind: 'volumeLimits', name, value, atMillis: this.#nowMillis });
    this.#reportUsage(name);
    for (const pod of pods) this.#bind(pod, pod.view);
  }

  removeNode(node: Node): void {
    for (const pod of this.podsOn(node)) this.#unbind(pod);
    this.#nodes.delete(nameOf(node));
    this.#core.step({ type: 'node-gone', name: nameOf(node), atMillis: this.#nowMillis });
  }

  /** The node still counts as a topology domain. */
  cordon(node: Node): void {
    this.#setNode(withTaint({ ...node, spec: { ...node.spec, unschedulable: true } }, cordonTaint));
  }

  evict(pod: PlanPod): void {
    this.#unbind(pod);
  }

  /** Gives the node and the GPUs of a placed pod to `other`, which it returns. */
  substitute(pod: PlanPod, other: PlanPod): PlanPod {
    const { nodeName, devices } = must(this.#bound.get(pod));
    this.#unbind(pod);
    this.#bind(other, { ...other.view, nodeName, devices });
    return other;
  }

  /** Moves a pod if the scheduler accepts it on that node without preemption, and reports whether it did. */
  move(pod: PlanPod, nodeName: string): boolean {
    this.#onlyNode = nodeName;
    const result = this.trial(() => {
      this.#unbind(pod);
      return this.schedule([pod]);
    }, isHarmless);
    this.#onlyNode = undefined;
    return isHarmless(result);
  }

  /** Removes a node if its pods fit the others without preemption, and reports whether it did. */
  removeIfSurplus(node: Node): boolean {
    const pods = this.podsOn(node).filter((pod) => !pod.belongsToNode);
    const isSurplus = isHarmless(this.tryWithout([node], pods, isHarmless));
    if (isSurplus) this.removeNode(node);
    return isSurplus;
  }

  /**
   * Schedules pods that have no node, and the pods that they preempt. Among equal priorities, the order is kept.
   * The scheduler tries a pod's target before all other nodes.
   */
  schedule(pods: readonly PlanPod[], targets?: ReadonlyMap<PlanPod, string>): Scheduled {
    const preempted = new Set<PlanPod>();
    let unfit = this.#runQueue(pods, preempted, targets);
    let tried = pods;
    // A pod that was rejected may fit beside one that was placed after it.
    for (let round = 1; round < roundsMax && tried.some((pod) => !unfit.has(pod)); round++) {
      tried = [...unfit.keys()];
      unfit = this.#runQueue(tried, preempted, targets);
    }
    return { unfit, preempted };
  }

  /** Runs `attempt`, and then returns every pod to where it was, unless `isKept` accepts the result. */
  trial<T>(attempt: () => T, isKept?: (result: T) => boolean): T {
    const undo = new Map<PlanPod, PodView | undefined>();
    const outer = this.#undo;
    this.#undo = undo;
    const result = attempt();
    this.#undo = outer;
    for (const [pod, view] of undo) if (outer?.has(pod) === false) outer.set(pod, view);
    if (isKept?.(result)) return result;
    for (const [pod, view] of undo) {
      this.#unbind(pod);
      if (view !== undefined) this.#bind(pod, view);
    }
    return result;
  }

  /**
   * Schedules `replacements` as if the nodes had failed, in a `trial`. As in a real outage, the Node objects
   * remain, so their topology domains still count for spread constraints. The `terminating` pods of these nodes
   * remain too, and count for the affinities of their replacements.
   */
  tryWithout(
    nodes: readonly Node[],
    replacements: readonly PlanPod[],
    isKept?: typeof isHarmless,
    terminating: readonly PlanPod[] = [],
  ): Scheduled {
    // A search and its row try the losses in different orders, and must get the same results.
    this.#core.restartChoices();
    const remnants = terminating.map((pod) => {
      const view = must(this.#bound.get(pod));
      // Without claims, the replacement gets the volumes as it will when the node is deleted.
      return { ...view, uid: `${view.uid}-lost`, key: `${view.key}-lost`, claims: [], terminating: true };
    });
    return this.trial(() => {
      for (const node of nodes) {
        this.#setNode(withTaint(node, lostTaint));
        for (const pod of this.podsOn(node)) this.#unbind(pod);
      }
      for (const view of remnants) this.#core.updatePod(view, this.#nowMillis);
      const result = this.schedule(replacements);
      for (const view of remnants) this.#core.deletePod(view, this.#nowMillis);
      for (const node of nodes) this.#setNode(node);
      return result;
    }, isKept);
  }

  /** Passes the pods through the scheduler's queue once, and returns the rejected and the preempted ones. */
  #runQueue(
    pods: readonly PlanPod[],
    preempted: Set<PlanPod>,
    targets?: ReadonlyMap<PlanPod, string>,
  ): Map<PlanPod, string> {
    const unfit = new Map<PlanPod, string>();
    for (const pod of pods) {
      // Only a gated pod keeps this reason, because the scheduler never decides on it.
      unfit.set(pod, 'it waits for a scheduling gate');
      this.#byUid.set(pod.view.uid, pod);
      this.#enqueue(pod, targets?.get(pod));
    }
    const nominated = new Set<PlanPod>();
    const twins = Map.groupBy(pods, identityOf);
    for (const action of this.#actions(cyclesPerPodMax * (pods.length + 1))) {
      if (action.type === 'evict') {
        // The order of a node's pods breaks ties among victims, so a trial must restore it.
        for (const { uid } of action.victims) {
          const node = must(this.#nodes.get(this.nodeOf(must(this.#byUid.get(uid)))!));
          for (const pod of this.podsOn(node)) this.#remember(pod);
        }
        for (const { uid } of action.victims) {
          const victim = must(this.#byUid.get(uid));
          this.#unbind(victim);
          preempted.add(victim);
          unfit.set(victim, `it is preempted by ${action.preemptor.key}`);
        }
        continue;
      }
      const pod = must(this.#byUid.get(action.pod.uid));
      if (action.type === 'bind') {
        this.#bind(pod, { ...action.pod, nodeName: action.node });
        this.#core.step({ type: 'bound', uid: action.pod.uid, atMillis: this.#nowMillis });
        unfit.delete(pod);
      } else if (action.type === 'reject') {
        unfit.set(pod, action.message);
        if (action.nominatedNode !== undefined) {
          nominated.add(pod);
          this.#unbind(pod);
          this.#enqueue(pod, action.nominatedNode);
          continue;
        }
        nominated.delete(pod);
        const reason = this.#whyVolumeIsOutOfReach(pod) ?? action.message;
        // The scheduler would reject the equal pods in its queue too, each after a search of all nodes.
        for (const twin of twins
          .get(identityOf(pod))!
          .filter((each) => unfit.has(each) && !nominated.has(each))) {
          unfit.set(twin, reason);
          this.#unbind(twin);
        }
      }
    }
    for (const pod of unfit.keys()) this.#unbind(pod);
    return unfit;
  }

  /** Yields the scheduler's actions until it has nothing left to do, and skips the time in which it waits. */
  *#actions(cyclesMax: number): Generator<Action> {
    for (let cycle = 0; cycle < cyclesMax; cycle++) {
      const actions = this.#core.step({ type: 'decide', atMillis: this.#nowMillis });
      yield* actions;
      if (actions.length > 0) continue;
      const wakeMillis = this.#core.nextWakeMillis();
      if (wakeMillis === undefined) return;
      this.#nowMillis = wakeMillis;
    }
    throw new PolicyError(this.#profile.name, 'retries the same pods endlessly');
  }

  /** The scheduler names only the first filter that rejects each node, which can hide this cause. */
  #whyVolumeIsOutOfReach({ view: { claims, shape } }: PlanPod): string | undefined {
    const { nodes, objects } = this.#core.snapshot();
    for (const claim of claims) {
      const volume = objects.volumes.get(
        objects.claims.get(`${shape.namespace}/${claim}`)?.spec.volumeName ?? '',
      );
      if (
        volume?.spec.nodeAffinity &&
        !nodes.some((node) => !node.taints.includes(lostTaint) && isAccessibleFrom(node, volume))
      )
        return "no remaining node matches the PersistentVolume's node affinity";
    }
    return undefined;
  }

  /** A nominated pod goes ahead of the others of its priority, because its victims leave at once. */
  #enqueue(pod: PlanPod, nominatedNode: string | undefined): void {
    const queuedAtMillis = nominatedNode === undefined ? this.#nowMillis : -1;
    this.#core.updatePod(
      { ...nextViewOf(pod), nodeName: undefined, nominatedNode, devices: [] },
      queuedAtMillis,
    );
  }

  #setNode(node: Node): void {
    this.#core.step({ type: 'node', node, atMillis: this.#nowMillis });
  }

  #bind(pod: PlanPod, view: PodView): void {
    this.#remember(pod);
    this.#byUid.set(view.uid, pod);
    this.#bound.set(pod, view);
    this.#core.updatePod(view, this.#nowMillis);
    this.#reportUsage(view.nodeName);
  }

  /** Removes a pod from its node or from the queue. */
  #unbind(pod: PlanPod): void {
    this.#remember(pod);
    const nodeName = this.nodeOf(pod);
    this.#bound.delete(pod);
    this.#core.deletePod(pod.view, this.#nowMillis);
    this.#reportUsage(nodeName);
  }

  /** A plan has no time, so a pod's usage moves with it at once. */
  #reportUsage(name = ''): void {
    const node = this.#profile.readsUsage ? this.#nodes.get(name) : undefined;
    if (node === undefined) return;
    const demands = this.podsOn(node).map(({ usage, view }) => demandOf(usage, view.shape.requests));
    const value = measure(demands, this.viewOf(node).allocatable);
    this.#core.step({ type: 'object', kind: 'usage', name, value, atMillis: this.#nowMillis });
  }

  #remember(pod: PlanPod): void {
    if (this.#undo?.has(pod) === false) this.#undo.set(pod, this.#bound.get(pod));
  }
}
