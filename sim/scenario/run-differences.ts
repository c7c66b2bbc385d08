/**
 * Reports the differences from a real cluster that mattered in a run. sim/cluster/differences.ts lists the simulator's
 * settings, and each one that can turn a failure into a pass has an entry here.
 *
 * - If the real value can be simulated, the seed runs again with it. A pass that then fails is incomplete.
 * - Otherwise the difference is reported if the run contained what it affects. If it can hide a failure, it is also a gap.
 * - A run with `effects: false` reports none, so `sim test` and the swarm pay nothing.
 */

import { requestTimeoutMillisDefault } from '../../src/etcd/member/options.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Container, Pod } from '../../src/api/types/pod.ts';
import { networkPolicies, pods } from '../../src/client/resources.ts';
import { timingOf } from '../../src/cluster/timing.ts';
import { backdateMillis } from '../../src/platform/credentials.ts';
import { schedulingConstraint } from '../checks/availability/scheduling-constraint.ts';
import { claimsOf } from '../../src/api/storage/binding.ts';
import { isKind, type ClusterState } from '../cluster/cluster-state.ts';
import { findBehaviour } from '../cluster/containers/behaviour.ts';
import type { ApplicationReport } from '../cluster/service-report.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { Host } from '../engine/host.ts';
import { currentName } from './aliases.ts';
import { nodeAutoscalers } from '../cluster/pools/pod-rules.ts';
import { readLeaderElection } from './read-control-plane.ts';
import type { RunDifference, SimulationReport } from './report.ts';
import type { Scenario, ScenarioCluster } from './scenario.ts';

/** The nodes that get a pod CIDR from the default /16. */
const realNodesMax = 256;
/** Any change of timing shifts a run's events, so two outages differ only by more than this time and this factor. */
const tolerance = { millis: 1000, factor: 1.2 };

interface FinishedRun extends ApplicationReport {
  readonly scenario: Scenario;
  readonly state: ClusterState;
  readonly hosts: readonly Host[];
  readonly hasPassed: boolean;
}

/** Each function returns its difference's text if the difference mattered. */
const unmeasured: Readonly<Record<string, (run: FinishedRun) => string | false>> = {
  'node-autoscaler': ({ state, scenario }) =>
    scenario.cluster.pools.length === 0 &&
    [...state.all()].some(isNodeAutoscaler) &&
    [...state.history.ofKind('Pod')].some((track) =>
      track.some(({ object }) => lacksNode(object as Pod, state)),
    ) &&
    'the node autoscaler is not simulated, so no node was added for the pending pods; describe its nodes in `cluster.pools`',
  'container-start': (run) =>
    run.hasPassed &&
    hasInstantReplacement(run) &&
    'new containers served at once, but real ones take time to start; set `start` or `ready` in `behaviours`',
  'new-image': (run) =>
    run.hasPassed &&
    hasNewImage(run) &&
    'a new image was assumed to exist, to run on its node and to accept the old data; state a failure in `behaviours`',
  'late-responses': lateResponses,
  'pod-cidrs': ({ scenario }) =>
    (scenario.cluster.agents ?? 0) > realNodesMax &&
    `all nodes got a pod CIDR, but with the default --cluster-cidr only ${realNodesMax} do`,
  'certificate-validity': ({ hosts }) =>
    hosts.some(({ clock }) => Math.abs(clock.offsetMillis) > backdateMillis) &&
    'a host with a wrong clock accepted all certificates, but a real one rejects those that are not valid by its clock',
  'program-egress': ({ scenario, state }) =>
    scenario.guests.length > 0 &&
    state.list(networkPolicies).some(({ spec }) => spec?.policyTypes?.includes('Egress')) &&
    "no NetworkPolicy applied to a program's requests to the API server, but a real one for egress must allow them",
};

/** These can hide the very failure that a scenario tests. */
const hidingDifferences = new Set(['pod-cidrs', 'program-egress', 'late-responses']);

/** Returns the gaps of a run apart from those of its items. One that `expect.accept` names is only a difference. */
export function differencesAndGaps(run: FinishedRun): {
  readonly differences: readonly RunDifference[];
  readonly gaps: readonly string[];
} {
  const { scenario, state } = run;
  const { accept } = scenario.expect;
  const found = Object.entries(unmeasured).flatMap(([name, check]) => {
    const text = scenario.expect.checksEffects && check(run);
    return text === false ? [] : { name, text };
  });
  const hiding = found.filter(({ name }) => hidingDifferences.has(name));
  const gaps = [...scenario.gaps, ...state.gaps, ...hiding.map(({ name, text }) => `${name}: ${text}`)];
  const accepted = accept.map((part) => ({
    name: `accept ${part}`,
    text: `accepted "${part}": ${gaps.filter((gap) => gap.includes(part)).join('; ') || 'this run has no such gap'}`,
  }));
  return {
    differences: [...found, ...accepted],
    gaps: gaps.filter((gap) => !accept.some((part) => gap.includes(part))),
  };
}

/** A response within the client's timeout is a success, even if the Service was silent for longer than the bound. */
function lateResponses({ scenario, state, services = [], hasPassed }: FinishedRun): string | false {
  if (!hasPassed) return false;
  const timed = services.flatMap((one) =>
    one.status === 'measured' ? Object.values(one.latency?.percentileMillis ?? {}) : [],
  );
  const millis = Math.max(
    state.slowestResponseMillis,
    ...timed.map((one) => (one === Infinity ? 0 : (one ?? 0))),
  );
  return (
    millis > Math.max(scenario.expect.responseMillisMax, tolerance.millis) &&
    `a response took ${secondsText(millis, 1)}, longer than \`longest-outage\`, and counted as a success; lower the client's \`timeout\`, or add a \`latency\` bound`
  );
}

/** A pod with a claim may wait for its volume instead. */
function lacksNode(pod: Pod, state: ClusterState): boolean {
  if (pod.status?.conditions?.some(({ reason }) => reason === 'Unschedulable') !== true) return false;
  return claimsOf(pod).length === 0 || schedulingConstraint(pod, state) === 'capacity';
}

function isNodeAutoscaler(object: ApiObject): boolean {
  const images = isKind(object, pods) ? object.spec.containers.map(({ image }) => image) : [];
  return nodeAutoscalers.test([object.apiVersion, object.metadata.name, ...images].join(' '));
}

/** Reports whether a container got another image after a Service had begun to answer. */
function hasNewImage(run: FinishedRun): boolean {
  const sinceMillis = firstAnswerMillisOf(run);
  const firstVersions = [...run.state.history.ofKind('Pod')].flatMap((track) => track[0] ?? []);
  const containersOf = (isNew: boolean): readonly Container[] =>
    firstVersions
      .filter(({ atMillis }) => atMillis > sinceMillis === isNew)
      .flatMap(({ object }) => (object as Pod).spec.containers);
  const old = containersOf(false);
  const [names, images] = [new Set(old.map(({ name }) => name)), new Set(old.map(({ image }) => image))];
  return containersOf(true).some(({ name, image }) => names.has(name) && !images.has(image));
}

function firstAnswerMillisOf({ services = [] }: FinishedRun): number {
  return Math.min(...services.map((one) => (one.status === 'measured' ? one.firstAnswerMillis : Infinity)));
}

/** Reports whether a container without a start time was started after a Service had begun to answer. */
function hasInstantReplacement(run: FinishedRun): boolean {
  const { state } = run;
  const { cluster } = run.scenario;
  const sinceMillis = firstAnswerMillisOf(run);
  return state.list(pods).some((pod) => {
    const isNew = (state.history.track(pod.metadata.uid)?.[0]?.atMillis ?? 0) > sinceMillis;
    const hasStarted = isNew || pod.status?.containerStatuses?.some(({ restartCount }) => restartCount > 0);
    const behaviours = pod.spec.containers.map((one) => findBehaviour(cluster.behaviours, pod, one));
    return (
      sinceMillis < Infinity &&
      hasStarted &&
      cluster.infers !== true &&
      behaviours.every((one) => (one?.start ?? one?.ready) === undefined)
    );
  });
}

/** Returns the key that the scenario omits although its default is not the real one, with the real cluster. */
function omittedKeyOf(
  cluster: ScenarioCluster,
): { key: string; value: string; real: ScenarioCluster } | undefined {
  const key = cluster.agents === undefined ? 'request-timeout' : 'timing';
  if (cluster.given[key] !== undefined) return undefined;
  if (key === 'timing') {
    const given = cluster.given['leader-election'];
    // The durations were validated when the file was read.
    const leaderElection = given && readLeaderElection(given, timingOf.default.leaderElection, () => {});
    return { key, value: 'default', real: { ...cluster, timing: 'default', leaderElection } };
  }
  const settings = { ...cluster.settings, requestTimeoutMillis: requestTimeoutMillisDefault };
  return { key, value: `${requestTimeoutMillisDefault / 1000}s`, real: { ...cluster, settings } };
}

/** Adds what an omitted key changed. `run` runs the report's seed. */
export async function withMeasuredDifference(
  scenario: Scenario,
  report: SimulationReport,
  run: (scenario: Scenario) => Promise<SimulationReport>,
): Promise<SimulationReport> {
  const { cluster, expect, timeline, guests, file } = scenario;
  const omitted = omittedKeyOf(cluster);
  const isDisturbed = timeline.length + cluster.behaviours.length + guests.length > 0;
  if (omitted === undefined || !expect.checksEffects || !isDisturbed) return report;
  const { key, value } = omitted;
  const real = await run({ ...scenario, cluster: omitted.real });
  const [violation] = real.violations;
  const changes = [
    ...outageChanges(report, real),
    ...(real.verdict === report.verdict
      ? []
      : [
          violation === undefined
            ? 'the run passes'
            : `the run violates ${currentName('checkers', violation.checker)}`,
        ]),
  ];
  if (changes.length === 0) return report;
  const text = `\`${key}\` is omitted, so timeouts are shorter than on a real cluster; with \`${key}: ${value}\`, ${changes.join(', and ')}`;
  const isGap = report.verdict === 'passed' && real.verdict === 'failed';
  const gap = `${file}:${scenario.lineAt([], 'cluster')}: the run passes only because \`${key}\` is omitted; set \`${key}: ${value}\` in \`cluster\``;
  const difference = {
    name: key,
    text,
    real: {
      verdict: real.verdict,
      violations: real.violations,
      longestOutageMillis: Object.fromEntries(outagesOf(real)),
    },
    ...(isGap && { gap }),
  };
  return {
    ...report,
    differences: [difference, ...(report.differences ?? [])],
    ...(isGap && { untested: [...(report.untested ?? []), gap] }),
  };
}

function outagesOf({ services = [], workloads = [] }: ApplicationReport): ReadonlyMap<string, number> {
  return new Map([
    ...services.flatMap((one) =>
      one.status === 'measured' ? [[`Service ${one.service}`, one.longestOutageMillis] as const] : [],
    ),
    ...workloads.map((one) => [one.workload, one.longestOutageMillis] as const),
  ]);
}

function outageChanges(report: ApplicationReport, real: ApplicationReport): readonly string[] {
  const simulated = outagesOf(report);
  return [...outagesOf(real)].flatMap(([name, millis]) => {
    const other = simulated.get(name) ?? millis;
    const isSimilar =
      Math.max(millis, other) <= tolerance.factor * Math.min(millis, other) + tolerance.millis;
    return isSimilar
      ? []
      : `${name} is down for ${secondsText(millis, 1)} instead of ${secondsText(other, 1)}`;
  });
}
