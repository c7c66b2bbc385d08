/**
 * Reports the differences from a real cluster that mattered in a run. sim/cluster/differences.ts lists the simulator's
 * settings, and each one that can turn a failure into a pass has an entry here.
 *
 * - A difference is reported if the run contained what it affects. If it can hide a failure, it is also a gap.
 * - A run with `effects: false` reports none, so `sim test` and the swarm pay nothing.
 */

import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { networkPolicies, pods } from '../../src/client/resources.ts';
import { backdateMillis } from '../../src/platform/credentials.ts';
import { schedulingConstraint } from '../checks/availability/scheduling-constraint.ts';
import { timeoutMillisOf } from '../checks/availability/service-workload.ts';
import { findBehaviour } from '../cluster/containers/behaviour.ts';
import { claimsOf } from '../../src/api/storage/binding.ts';
import { isKind, type ClusterState } from '../cluster/cluster-state.ts';
import type { ApplicationReport } from '../cluster/service-report.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { Host } from '../engine/host.ts';
import { nodeAutoscalers } from '../cluster/pools/pod-rules.ts';
import { remedyField, type Gap } from '../manifests/gap.ts';
import type { RunDifference } from './report.ts';
import type { Scenario } from './scenario.ts';

/** The nodes that get a pod CIDR from the default /16. */
const realNodesMax = 256;
/** A response within this time is never late, whatever the bound. */
const promptMillisMax = 1000;

export interface FinishedRun extends ApplicationReport {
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

/** Returns the gaps of a run apart from those of its items. */
export function differencesAndGaps(run: FinishedRun): {
  readonly differences: readonly RunDifference[];
  readonly gaps: readonly Gap[];
} {
  const { scenario, state } = run;
  const found = Object.entries(unmeasured).flatMap(([name, check]) => {
    const text = scenario.expect.checksEffects && check(run);
    return text === false ? [] : { name, text };
  });
  const hiding = found.filter(({ name }) => hidingDifferences.has(name));
  const gaps = [
    ...scenario.gaps,
    ...(scenario.measuredGaps ?? []),
    ...state.gaps,
    ...hiding.map(({ name, text }) => ({
      id: name,
      subject: name,
      text: `${name}: ${text}`,
      ...remedyField(text),
    })),
  ];
  return { differences: found, gaps };
}

/** A response within the client's timeout is a success, even if the Service was silent for longer than the bound. */
function lateResponses({ scenario, state, services = [], hasPassed }: FinishedRun): string | false {
  if (!hasPassed) return false;
  const late = services.flatMap((one, i) => {
    const limits = scenario.expect.limits.filter(({ metric }) => metric.endsWith(`:${one.service}`));
    const outageMax = limits.find(({ metric }) => metric.startsWith('longest-outage'))?.limit;
    const hasLatency = limits.some(({ metric }) => metric.startsWith('latency'));
    if (one.status !== 'measured' || outageMax === undefined || hasLatency) return [];
    const slowest = Math.min(state.slowestResponseMillis, timeoutMillisOf(scenario.workload.service![i]!));
    return [slowest, ...Object.values(one.latency?.percentileMillis ?? {})]
      .map((millis) => millis ?? 0)
      .filter((millis) => millis > Math.max(outageMax, promptMillisMax));
  });
  const millis = Math.max(0, ...late);
  return (
    millis > 0 &&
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

/** Reports whether a container got another image after a Service had begun to answer, and no behaviour makes it fail. */
function hasNewImage(run: FinishedRun): boolean {
  const sinceMillis = firstAnswerMillisOf(run);
  const firstVersions = [...run.state.history.ofKind('Pod')].flatMap((track) => track[0] ?? []);
  const podsOf = (isNew: boolean): readonly Pod[] =>
    firstVersions
      .filter(({ atMillis }) => atMillis > sinceMillis === isNew)
      .map(({ object }) => object as Pod);
  const old = podsOf(false).flatMap(({ spec }) => spec.containers);
  const [names, images] = [new Set(old.map(({ name }) => name)), new Set(old.map(({ image }) => image))];
  return podsOf(true).some((pod) =>
    pod.spec.containers.some((container) => {
      const { fail, exit } = findBehaviour(run.scenario.cluster.behaviours, pod, container) ?? {};
      return names.has(container.name) && !images.has(container.image) && (fail ?? exit) === undefined;
    }),
  );
}

export function firstAnswerMillisOf({ services = [] }: FinishedRun): number {
  return Math.min(...services.map((one) => (one.status === 'measured' ? one.firstAnswerMillis : Infinity)));
}
