import type { Pod } from '../../src/api/types/pod.ts';
import { sum } from '../../src/base/lists.ts';
import { horizontalPodAutoscalers, nodes, pods, services } from '../../src/client/resources.ts';
import { timingOf, type Timing } from '../../src/cluster/timing.ts';
import { minTolerationMillis } from '../../src/controllers/nodes/tolerations.ts';
import { isHeartbeat } from '../checks/checkers/cluster/cluster-converges.ts';
import type { Snapshot } from '../checks/checkers/cluster/convergence/snapshot.ts';
import { whyUnsettled } from '../checks/operations/settled.ts';
import { objectLabel, type ClusterState } from '../cluster/cluster-state.ts';
import { selects } from '../cluster/containers/pod-ports.ts';
import { workloadOf } from '../cluster/pod-owner.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { appliedEntries, findBehaviour, periodsOf, type Behaviour } from '../cluster/containers/behaviour.ts';
import { millisBounds } from '../cluster/input/ranges.ts';
import { leakMillis } from '../cluster/load/holdings.ts';
import type { Checker, FactType, Observation } from '../cluster/observations.ts';
import { placedPods } from './actions/procedure.ts';
import { GrowthWaits, type Wait } from './growth-waits.ts';
import { PendingChanges, rolloutEvent } from './pending-changes.ts';
import type { Scenario } from './scenario.ts';
import { takeoverMillis } from '../cluster/cluster-model.ts';
import type { GapParts } from '../manifests/gap.ts';

/** How long a settled cluster must be unchanged. */
export const quietMillis = 3000;
/** How long any other cluster must be unchanged. It exceeds the default grace period and an autoscaler's period. */
const slowQuietMillis = 35_000;
/** A cluster that still changes this long after the last cause is doing periodic work. */
const restlessMillisMax = 120_000;
/** The most by which a run is extended. It covers the eviction from a lost node with the default timing. */
const reactionMillisMax = 600_000;
const pollMillis = 250;
/** The back-off of a container has its maximum after this many restarts. */
const backOffRestartsMax = 7;

/** Returns the time in which a new leader takes over and notices a silent node. */
export function detectionMillisOf(timing: Timing): number {
  const { controllers } = timing;
  return (
    takeoverMillis(timing) + controllers.nodeMonitorGraceMillis + 2 * controllers.nodeMonitorPeriodMillis
  );
}

interface ReactionSources {
  cluster(): Cluster;
  snapshot(): Snapshot;
  /** When the latest step was complete, or else when the objects were applied. */
  lastStepMillis(): number;
  lastRateStepMillis(): number;
  /** When the oldest request without a result was sent. */
  pendingSinceMillis(): number;
  /** When the latest of the outages began that have not ended. */
  outageSinceMillis(): number | undefined;
}

/** Decides when the cluster has reacted to the last step, to timed behaviours and to growing amounts. It adds no event to the run. */
export class Reaction implements Checker {
  readonly name = 'reaction';
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed'];
  /** What was still to come when the wait ended. */
  unfinished: readonly GapParts[] = [];
  /** The time of the last step, timed behaviour or exhausted resource that the run has waited for. */
  lastCauseMillis = 0;
  readonly #scenario: Scenario;
  readonly #sources: ReactionSources;
  readonly #growth: GrowthWaits;
  readonly #changes = new PendingChanges();
  /** The longest time that a behaviour states for the start and the stop of a pod. */
  readonly #podMillis: number;
  /** When a container of each behaviour first started after a step. Later starts only repeat the behaviour. */
  readonly #starts = new Map<Behaviour, number>();
  /** When each node's NoExecute taints were added. */
  readonly #taintedAt = new Map<string, number>();
  #changedAtMillis = 0;
  /** The latest time at which a cause or a delayed reaction was due. */
  #dueMillis = 0;
  #nextPollMillis = 0;
  /** When nothing was left to wait for but responses, for the first time. */
  #quietAtMillis: number | undefined;

  constructor(scenario: Scenario, sources: ReactionSources) {
    this.#scenario = scenario;
    this.#sources = sources;
    const times = scenario.cluster.behaviours.map(({ pull, start, ready, stop }) =>
      sum([pull, start, ready, stop].map((one = '0s') => millisBounds(one)[1])),
    );
    this.#podMillis = Math.max(0, ...times);
    this.#growth = new GrowthWaits(() => sources.lastStepMillis());
  }

  observe(observation: Observation, state: ClusterState): undefined {
    const { atMillis } = observation;
    this.#growth.observe(observation, state);
    this.#changes.observe(observation);
    if (observation.type === 'object-changed') {
      const {
        kind,
        metadata: { name },
      } = observation.object;
      if (kind === 'Event' || isHeartbeat(observation)) return;
      if (kind === 'Node') this.#trackTaints(name, state, atMillis);
    } else if (observation.type === 'container-changed' && observation.change === 'started') {
      const { podUid, container } = observation.process;
      const pod = state.byUid(podUid) as Pod | undefined;
      if (pod !== undefined) this.#trackStart(pod, container, atMillis);
    }
    this.#changedAtMillis = atMillis;
  }

  /** `finishedAtMillis` is the end of the timeline and the workload. */
  isOver(nowMillis: number, finishedAtMillis: number): boolean {
    if (nowMillis < this.#nextPollMillis) return false;
    this.#nextPollMillis = nowMillis + pollMillis;
    const limitMillis = finishedAtMillis + reactionMillisMax;
    // A later behaviour is reported as one without effect.
    const onsets = this.#onsets().filter((millis) => millis < limitMillis - restlessMillisMax);
    const growing = this.#growth.pending(this.#sources.cluster().containers.load.exhaustions(), nowMillis);
    this.lastCauseMillis = Math.max(
      this.#growth.reachedMillis,
      this.#sources.lastStepMillis(),
      this.#sources.lastRateStepMillis(),
      ...onsets,
    );
    const { state } = this.#sources.cluster().network;
    const changes = [...this.#changes.waits(state, this.lastCauseMillis, this.#podMillis)].filter(
      ([untilMillis]) => untilMillis > nowMillis,
    );
    // Such a change can end long before its deadline, and the cluster then reacts to it.
    if (changes.length > 0 && nowMillis < limitMillis) {
      this.#dueMillis = nowMillis;
      return false;
    }
    const waits = [...changes, ...this.#waits(nowMillis)].filter(([untilMillis]) => untilMillis > nowMillis);
    if (changes.length === 0 && [...waits, ...growing].some(([untilMillis]) => untilMillis <= limitMillis))
      return false;
    // A request that hangs is a failure only after its timeouts, which bound this wait.
    this.#quietAtMillis ??= nowMillis;
    if (this.#sources.pendingSinceMillis() < this.#quietAtMillis - pollMillis) return false;
    const pending = [...waits.slice(0, 1), ...growing].map(([, event, id = event]) => ({
      id: `the run ended before ${id}`,
      subject: `the run ended before ${event}`,
      location: `${this.#scenario.file}:${this.#scenario.lineAt(['duration'])}`,
      remedy: 'increase `duration`',
    }));
    const stuck = changes.length > 0 ? [] : this.#changes.rollouts(state);
    this.unfinished = [
      ...pending,
      ...this.#crashLoops(state),
      ...stuck.map((workload) => ({
        subject: `the run ended before ${rolloutEvent(workload)}`,
        cause: 'it had stopped making progress',
        remedy: 'accept this gap if the rollout is meant to stall',
      })),
    ];
    return true;
  }

  /** Each exit of a container doubles the time until its restart, so a later outage is longer than the measured ones. */
  #crashLoops(state: ClusterState): readonly GapParts[] {
    const { cluster, expect } = this.#scenario;
    if (!expect.limits.some(({ metric }) => metric.startsWith('longest-'))) return [];
    const isLooping = (pod: Pod): boolean =>
      pod.spec.restartPolicy === 'Always' &&
      pod.spec.containers.some((container) => {
        const { exit = 'never' } = findBehaviour(cluster.behaviours, pod, container) ?? {};
        const { restartCount = 0 } =
          pod.status?.containerStatuses?.find(({ name }) => name === container.name) ?? {};
        const repeats = exit !== 'never' && exit.after !== undefined && exit.times === undefined;
        return repeats && restartCount > 0 && restartCount < backOffRestartsMax && isSelected(pod);
      });
    const isSelected = (pod: Pod): boolean => state.list(services).some((service) => selects(service, pod));
    return state
      .list(pods)
      .filter(isLooping)
      .map((pod) => ({
        subject: `the run ended before the back-off of ${objectLabel(workloadOf(pod, state))} had reached its maximum`,
        remedy: 'increase `duration`, or limit the exits with `times`',
      }));
  }

  *#waits(nowMillis: number): Iterable<Wait> {
    const { cluster, expect } = this.#scenario;
    if (cluster.agents === undefined) {
      const { tickMillis, electionTicks, electionTicksMax } = {
        ...timingOf.default.store,
        ...cluster.settings,
      };
      const ticks = electionTicks + (electionTicksMax ?? 2 * electionTicks);
      yield [this.lastCauseMillis + ticks * tickMillis, 'an election'];
      return;
    }
    const { state, health, model } = this.#sources.snapshot();
    const { servers, agents, pools } = this.#sources.cluster();
    const causes: Wait[] = [
      [this.lastCauseMillis, 'the reaction to the last step'],
      [health.informersLagUntilMillis ?? 0, 'the end of a lag'],
      ...this.#evictions(state, model.timing),
      ...pools.flatMap(({ machines }) =>
        [...machines].map(({ bootsAtMillis }): Wait => [bootsAtMillis, 'the boot of a node']),
      ),
    ];
    if (health.fault !== undefined || [...servers, ...agents].some(({ isUp }) => !isUp))
      causes.push([this.lastCauseMillis + detectionMillisOf(model.timing), 'the detection of a fault']);
    const windowMillis = this.#quietMillisIn(state);
    for (const [millis, subject] of causes) yield [millis + quietMillis, subject];
    this.#dueMillis = Math.max(this.#dueMillis, ...causes.map(([millis]) => millis));
    const busyMillis = Math.min(
      Math.max(this.#changedAtMillis, this.lastCauseMillis),
      this.#dueMillis + restlessMillisMax,
    );
    yield [busyMillis + windowMillis, 'the end of the changes'];
    const sinceMillis = this.#sources.outageSinceMillis();
    // The results of requests that hang are known that much later.
    const lagMillis = Math.max(0, nowMillis - this.#sources.pendingSinceMillis());
    for (const { metric, limit } of expect.limits)
      if (sinceMillis !== undefined && metric.startsWith('longest-'))
        yield [sinceMillis + limit + quietMillis + lagMillis, 'the end of an outage'];
  }

  /** Returns how long the cluster can look unchanged although a reaction is under way. */
  #quietMillisIn(state: ClusterState): number {
    const { cluster, workload } = this.#scenario;
    const isUnsettled = whyUnsettled(state) !== undefined;
    const isSlow = isUnsettled || state.list(horizontalPodAutoscalers).length + cluster.pools.length > 0;
    const mayFailProbes =
      cluster.infers === true ||
      cluster.behaviours.some((one) => 'fail' in one || 'depends-on' in one || 'serve' in one);
    const delays = [
      ...(cluster.behaviours.some(
        (one) => (one.memory ?? one.uses ?? one.serve?.memory ?? one.serve?.leaves) !== undefined,
      )
        ? [timingOf[cluster.timing].kubelet.evictionMillis]
        : []),
      ...(cluster.behaviours.some(({ serve }) => serve?.leaves !== undefined) ? [leakMillis] : []),
      ...(mayFailProbes ? state.list(pods).flatMap(probeMillisOf) : []),
      ...(workload.service ?? []).map(({ delay = '0s' }) => millisBounds(delay)[1]),
    ];
    return Math.max(
      isSlow ? slowQuietMillis + (isUnsettled ? this.#podMillis : 0) : 0,
      quietMillis + Math.max(0, ...delays),
    );
  }

  *#evictions(state: ClusterState, { controllers }: Timing): Iterable<Wait> {
    for (const {
      spec: { nodeName = '', tolerations = [] },
    } of placedPods(state)) {
      const taints = state.get(nodes, undefined, nodeName)?.spec.taints ?? [];
      const millis = minTolerationMillis(tolerations, taints, controllers.evictionAfterMillis);
      if (millis !== undefined)
        yield [(this.#taintedAt.get(nodeName) ?? 0) + millis, 'the eviction of pods from a tainted node'];
    }
  }

  /** Returns the times at which the behaviours change. */
  #onsets(): readonly number[] {
    return this.#scenario.cluster.behaviours.flatMap((behaviour) => {
      const startMillis = this.#starts.get(behaviour) ?? -Infinity;
      return periodsOf(behaviour).flatMap(({ at, after }) => [
        ...(at === undefined ? [] : [millisBounds(at)[1]]),
        ...(after === undefined ? [] : [startMillis + millisBounds(after)[1]]),
      ]);
    });
  }

  #trackStart(pod: Pod, name: string, atMillis: number): void {
    const { containers, initContainers = [] } = pod.spec;
    const container = [...containers, ...initContainers].find((one) => one.name === name);
    if (container === undefined) return;
    for (const behaviour of appliedEntries(this.#scenario.cluster.behaviours, pod, container))
      if ((this.#starts.get(behaviour) ?? -1) < this.#sources.lastStepMillis())
        this.#starts.set(behaviour, atMillis);
  }

  #trackTaints(name: string, state: ClusterState, atMillis: number): void {
    const taints = state.get(nodes, undefined, name)?.spec.taints ?? [];
    if (!taints.some(({ effect }) => effect === 'NoExecute')) this.#taintedAt.delete(name);
    else if (!this.#taintedAt.has(name)) this.#taintedAt.set(name, atMillis);
  }
}

/** Returns the time that each probe of a pod needs to notice a failure. */
function probeMillisOf({ spec }: Pod): readonly number[] {
  return spec.containers
    .flatMap(({ readinessProbe, livenessProbe }) => [readinessProbe ?? [], livenessProbe ?? []].flat())
    .map(
      ({ initialDelaySeconds = 0, periodSeconds = 10, failureThreshold = 3 }) =>
        1000 * (initialDelaySeconds + periodSeconds * failureThreshold),
    );
}
