/**
 * Names the entries of sim/cluster/defaults.ts on which the verdict of a run depends. A default counts if the scenario
 * omits its key, and the run contained what the key affects.
 */

import { matchesLabelSelector } from '../../src/api/meta/selector.ts';
import { isNodeReady } from '../../src/api/nodes/node-state.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { services } from '../../src/client/resources.ts';
import { isOutside, targetLabel, type ServiceTarget } from '../checks/availability/service-workload.ts';
import { findBehaviour, type Behaviour } from '../cluster/containers/behaviour.ts';
import { defaults } from '../cluster/defaults.ts';
import type { RunDefault } from './report.ts';
import { firstAnswerMillisOf, type FinishedRun } from './run-differences.ts';

/** The last version of a pod, and what happened to it after a Service had begun to respond. */
interface PodEvents {
  readonly pod: Pod;
  readonly isCreated: boolean;
  readonly isDeleted: boolean;
  readonly isRestarted: boolean;
}

export function defaultsOf(run: FinishedRun): readonly RunDefault[] {
  const { scenario } = run;
  if (!scenario.expect.checksEffects) return [];
  const pods = podEventsOf(run);
  const targets = scenario.workload.service ?? [];
  return [
    ...clusterDefaults(run, pods),
    ...containerDefaults(run, pods),
    ...targets.flatMap((target, i) => [...clientDefaults(run, pods, target, i)]),
  ];
}

function* clusterDefaults(run: FinishedRun, pods: readonly PodEvents[]): Iterable<RunDefault> {
  const hasRestarts = pods.some(({ pod }) => restartsOf(pod) > 0);
  if (run.scenario.cluster.given.timing === undefined && (hasLostNode(run) || hasRestarts))
    yield entry(
      'timing',
      defaults.timing,
      'failures were detected and retried with the timeouts of Kubernetes',
    );
}

function* containerDefaults(run: FinishedRun, pods: readonly PodEvents[]): Iterable<RunDefault> {
  const { behaviours } = run.scenario.cluster;
  const omits = (isStated: (behaviour: Behaviour) => unknown) => (events: PodEvents) =>
    events.pod.spec.containers.every(
      (container) => isStated(findBehaviour(behaviours, events.pod, container) ?? {}) === undefined,
    );
  const started = pods.filter(({ isCreated, isRestarted }) => isCreated || isRestarted);
  if (started.some(omits(({ start, ready }) => start ?? ready)))
    yield entry('start', defaults.start, 'a new container took that long to listen');
  if (pods.filter(({ isDeleted }) => isDeleted).some(omits(({ stop }) => stop)))
    yield entry('stop', defaults.stop, 'a container stopped serving as soon as it got SIGTERM');
  for (const key of ['workers', 'queue'] as const) {
    const isOmitted = behaviours.some(({ serve }) => serve !== undefined && serve[key] === undefined);
    // A queue matters as soon as requests wait for a worker.
    const limited = run.resources?.find(
      ({ subject, resource, points }) =>
        resource === key &&
        points.some((point) => point?.capacity === defaults[key]) &&
        run.resources!.some(
          (one) => one.subject === subject && one.resource === 'workers' && one.saturated.length > 0,
        ),
    );
    if (isOmitted && limited !== undefined)
      yield entry(
        `serve.${key}`,
        String(defaults[key]),
        `requests to ${limited.subject} waited for a worker`,
      );
  }
}

function* clientDefaults(
  run: FinishedRun,
  pods: readonly PodEvents[],
  target: ServiceTarget,
  index: number,
): Iterable<RunDefault> {
  const given = run.scenario.givenClients[index];
  const label = targetLabel(target);
  const report = run.services?.find(({ service }) => service === label);
  if (given === undefined || report?.status !== 'measured') return;
  const service = run.state
    .list(services)
    .find(
      ({ metadata }) =>
        metadata.name === target.name && metadata.namespace === (target.namespace ?? 'default'),
    );
  const backends = pods.filter(
    ({ pod }) =>
      pod.metadata.namespace === service?.metadata.namespace &&
      matchesLabelSelector({ matchLabels: service?.spec.selector ?? {} }, pod.metadata.labels ?? {}),
  );
  const { delay, registration = '0s' } = target;
  if (given.delay === undefined && delay !== undefined && backends.some(({ isDeleted }) => isDeleted))
    yield entry('delay', delay, `a deleted pod of ${label} got requests for that long`);
  const isRegistered = isOutside(target) && backends.some(({ isCreated }) => isCreated);
  if ((given.delay ?? given.registration) === undefined && isRegistered)
    yield entry('registration', registration, `a ready pod of ${label} got requests after that time`);
  if (given['health-check'] === undefined && isOutside(target) && hasLostNode(run))
    yield entry(
      'health-check',
      defaults.healthCheck,
      `the load balancer of ${label} avoided a lost node at once`,
    );
  if (given.timeout === undefined && report.latency !== undefined && report.failures > 0)
    yield entry('timeout', defaults.timeout, `a slower response of ${label} counted as a failure`);
}

function entry(key: string, value: string, effect: string): RunDefault {
  return { key, value, text: `${key}: ${value}, so ${effect}` };
}

function podEventsOf(run: FinishedRun): readonly PodEvents[] {
  const sinceMillis = firstAnswerMillisOf(run);
  return [...run.state.history.ofKind('Pod')].flatMap((track) => {
    const [first, last] = [track[0], track.at(-1)];
    if (first === undefined || last === undefined) return [];
    const pod = last.object as Pod;
    const before = track.findLast(({ atMillis }) => atMillis <= sinceMillis)?.object as Pod | undefined;
    return {
      pod,
      isCreated: first.atMillis > sinceMillis,
      isDeleted: last.atMillis > sinceMillis && pod.metadata.deletionTimestamp !== undefined,
      isRestarted: before !== undefined && restartsOf(pod) > restartsOf(before),
    };
  });
}

function restartsOf({ status }: Pod): number {
  return (status?.containerStatuses ?? []).reduce((sum, { restartCount }) => sum + restartCount, 0);
}

function hasLostNode({ state }: FinishedRun): boolean {
  return [...state.history.ofKind('Node')].some((track) => {
    const states = track.map(({ object }) => isNodeReady(object as Node));
    return states.includes(true) && states.lastIndexOf(false) > states.indexOf(true);
  });
}
