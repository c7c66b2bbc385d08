import type { Pod } from '../../src/api/types/pod.ts';
import { must } from '../../src/base/assert.ts';
import type { JobName } from '../checks/assertions/job-succeeded.ts';
import { findBehaviour, type Behaviour } from '../cluster/containers/behaviour.ts';
import { ClusterRelease } from '../checks/checkers/cluster-release.ts';
import { Converged } from '../checks/checkers/converged.ts';
import { ProcessesRunning } from '../checks/checkers/processes-running.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Checker, Violation } from '../cluster/observations.ts';
import type { World } from '../engine/world.ts';
import type { Condition, FinalExpectation, Scenario } from './scenario.ts';
import { Always } from '../checks/assertions/always.ts';
import { monitorOf, type EventuallyAssertion, type StateCondition } from '../checks/assertions/assertion.ts';
import { Eventually, type Start } from '../checks/assertions/eventually.ts';
import { Finally } from '../checks/assertions/finally.ts';
import { observerOf, type Monitor } from '../checks/assertions/monitor.ts';
import { LeasesExpired } from '../checks/checkers/store/leases-expired.ts';
import { findMisspelling } from '../checks/assertions/cel-spelling.ts';
import type { ClusterState } from '../cluster/cluster-state.ts';
import type { EffectResult } from './effects.ts';

/** The conditions and assertions of one run. */
export class RunExpectations {
  /** The monitors of the steps' `when` conditions. */
  readonly conditions = new Map<Condition, Monitor>();
  readonly #always: readonly Always[];
  readonly #eventually: readonly Eventually[];
  readonly #finals: readonly Finally[];
  readonly #withinMillis: number;
  /** Each monitor of an assertion, with the assertion's name. */
  readonly #monitors: (readonly [string, Monitor])[] = [];

  /** By the assertion's condition. */
  readonly #effects = new Map<object, (state: ClusterState) => EffectResult>();

  /** A real run has neither `world` nor `cluster`, and so only conditions on objects and containers. */
  constructor(
    { timeline, expect, cluster: { behaviours } }: Scenario,
    world?: World,
    cluster?: () => Cluster,
  ) {
    for (const { trigger } of timeline) {
      if (trigger.type === 'when' && trigger.condition.type !== 'leader')
        this.conditions.set(trigger.condition, monitorOf(trigger.condition));
    }
    const track = (
      condition: StateCondition | FinalExpectation,
      monitor: Monitor,
      name = monitor.name,
    ): Monitor => {
      this.#monitors.push([name, monitor]);
      this.#effects.set(condition, (state) =>
        condition.type === 'job-succeeded' && world !== undefined
          ? jobEffect(condition.job, behaviours, state)
          : conditionEffect(condition, monitor, state),
      );
      return monitor;
    };
    this.#always = expect.invariants.map(
      ({ condition, fromMillis }) => new Always(track(condition, monitorOf(condition)), fromMillis),
    );
    this.#eventually = expect.eventually.map((one) => {
      const [monitor, start] = [track(one.condition, monitorOf(one.condition)), startOf(one)];
      if (start.type === 'whenever') track(one.whenever!, start.monitor, monitor.name);
      const checker = new Eventually(monitor, one.withinMillis, start);
      this.#effects.set(
        one.condition,
        (state) =>
          [conditionEffect(one.condition, monitor, state), this.effectOf(one.whenever, state)].find(
            (result) => result !== true,
          ) ??
          checker.whyUntested ??
          true,
      );
      return checker;
    });
    this.#finals = expect.finally.map(
      (one) =>
        new Finally(
          track(
            one,
            finalMonitorOf(one, () => must(cluster)()),
          ),
          one.staysMillis,
          { isEarly: true },
        ),
    );
    this.#withinMillis = expect.withinMillis;
  }

  /** The assertions that can fail during the run. */
  get checkers(): readonly Checker[] {
    return [...this.#always, ...this.#eventually];
  }

  /** The selectors that never matched, by the name of their assertion. */
  get emptySelections(): ReadonlyMap<string, string> {
    return new Map(
      this.#monitors.flatMap(([name, { emptySelection }]) =>
        emptySelection === undefined ? [] : [[name, emptySelection]],
      ),
    );
  }

  /** Returns whether the assertion with this condition has tested anything. */
  effectOf(condition: object | undefined, state: ClusterState): EffectResult {
    return (condition && this.#effects.get(condition)?.(state)) ?? true;
  }

  /** What must observe the run without failing it. */
  get observers(): readonly Checker[] {
    return [...[...this.conditions.values()].map(observerOf), ...this.#finals];
  }

  /** Called when the timeline's last step has completed. */
  stepsEnded(atMillis: number): void {
    for (const one of this.#eventually) one.stepsEnded(atMillis);
    for (const final of this.#finals) final.stepsEnded();
  }

  /** Reports whether every expectation is met or has timed out, after the scenario has finished. */
  isDecided(nowMillis: number, finishedAtMillis: number): boolean {
    if (this.#eventually.some(({ isPending }) => isPending)) return false;
    const deadline = this.#deadlineAfter(finishedAtMillis);
    let isStaying = false;
    for (const final of this.#finals) {
      const status = final.status(nowMillis, finishedAtMillis, deadline);
      if (status === 'unmet' && nowMillis < deadline) return false;
      isStaying ||= status === 'staying';
    }
    return !isStaying;
  }

  /** Returns the expectations that are not met, once `isDecided` is true. */
  finalViolations(nowMillis: number, finishedAtMillis: number): readonly Violation[] {
    const deadline = this.#deadlineAfter(finishedAtMillis);
    return [
      ...this.#always.flatMap((one) => one.finalViolation(nowMillis) ?? []),
      ...this.#finals
        .filter((final) => final.status(nowMillis, finishedAtMillis, deadline) === 'unmet')
        .map((final) => final.violation(nowMillis)),
    ];
  }

  #deadlineAfter(finishedAtMillis: number): number {
    return (
      this.#finals.reduce((last, one) => Math.max(last, one.progressMillis), finishedAtMillis) +
      this.#withinMillis
    );
  }
}

function conditionEffect(
  condition: StateCondition | FinalExpectation,
  { emptySelection }: Monitor,
  state: ClusterState,
): EffectResult {
  const misspelling = condition.type === 'cel' ? findMisspelling(condition.expression, state) : undefined;
  if (misspelling !== undefined) return misspelling;
  return (
    emptySelection === undefined ||
    `${emptySelection} never matched an object; check it against the manifests`
  );
}

/** By default a simulated Job succeeds whatever its command would find, so only a behaviour makes that a result. */
function jobEffect(
  { namespace, name }: JobName,
  behaviours: readonly Behaviour[],
  state: ClusterState,
): EffectResult {
  const jobPods = [...state.history.ofKind('Pod')]
    .flatMap((track) => (track.at(-1)?.object as Pod | undefined) ?? [])
    .filter(({ metadata }) => metadata.namespace === namespace && metadata.labels?.['job-name'] === name);
  const isModelled = (pod: Pod): boolean =>
    pod.spec.containers.some((container) => {
      const behaviour = findBehaviour(behaviours, pod, container);
      return (behaviour?.exit ?? behaviour?.['depends-on']) !== undefined;
    });
  return (
    jobPods.every(isModelled) ||
    'the Job runs no command in simulation; give it a behaviour with `exit` or `depends-on`, or use `--real`'
  );
}

function startOf({ whenever, fromMillis }: EventuallyAssertion): Start {
  if (whenever !== undefined) return { type: 'whenever', monitor: monitorOf(whenever) };
  return fromMillis === undefined ? { type: 'last-step' } : { type: 'time', millis: fromMillis };
}

function finalMonitorOf(expected: FinalExpectation, cluster: () => Cluster): Monitor {
  switch (expected.type) {
    case 'pods-running':
    case 'job-succeeded':
    case 'settled':
    case 'cel':
      return monitorOf(expected);
    case 'processes-running':
      return new ProcessesRunning(expected.options, () =>
        cluster().agents.reduce((sum, { processes }) => sum + processes.running.size, 0),
      );
    case 'converged':
      return new Converged(() => cluster().store);
    case 'leases-expired':
      return new LeasesExpired(() => cluster().store);
    case 'release':
      return new ClusterRelease(() => cluster().store, expected.release);
  }
}
