import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { daemonSets, nodes, podDisruptionBudgets, statefulSets } from '../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import { whyNotRunning } from '../../cluster/pod-problems.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import type { NodeFault } from './node-faults.ts';
import type { FailedRequest, OutageExplainer } from './outage-tracker.ts';
import { podFailureOf, workloadOf, type Evidence, type PodFailure } from './pod-failure.ts';
import type { PodRecord } from './pod-history.ts';
import { recoveryObstacle } from './recovery-obstacle.ts';
import type { Diagnosis } from '../../cluster/service-report.ts';

type Explanation = Omit<Diagnosis, 'objects'>;

/** Pods that fail in the same way. */
interface Group {
  readonly failure: PodFailure;
  readonly pods: readonly Pod[];
  /** How a sentence refers to the pods, such as "both replicas of web". */
  readonly subject: string;
}

/** A pod that was removed longer than this before an outage did not cause it. */
const removedMillisMax = 2000;
/** A healthy control plane removes a deleted pod from every proxy within this time. */
const propagationMillisMax = 1000;
const namesShownMax = 4;

/** If pods fail in different ways, the first of these is the outage's reason. */
const precedence: readonly PodFailure['type'][] = [
  'node-failure',
  'node-not-ready',
  'recreate-strategy',
  'eviction',
  'preemption',
  'node-pressure',
  'scaled-to-zero',
  'dependency',
  'container-exit',
  'no-readiness-probe',
  'rollout',
  'deletion',
  'not-ready',
];

const faultTexts: Readonly<Record<NodeFault['kind'], string>> = {
  power: 'lost power',
  pause: 'stopped responding',
  agent: 'stopped reporting to the control plane',
  network: 'had a network fault',
};

const moreReplicas = 'run at least 2 replicas in different zones';

/** Explains the failures of one Service in terms of the user's objects. */
export class ServiceDiagnosis implements OutageExplainer {
  readonly #service: () => Service;
  readonly #evidence: Evidence;

  /** `service` returns the Service's last version. */
  constructor(service: () => Service, evidence: Evidence) {
    this.#service = service;
    this.#evidence = evidence;
  }

  partial({ sentMillis, tried, error }: FailedRequest): Diagnosis {
    // A replacement may already have the address of the pod that the proxy meant.
    const holders = this.#records().filter(({ ip }) => ip !== undefined && tried.includes(ip));
    const record = holders.findLast(({ hasBeenReady }) => hasBeenReady) ?? holders.at(-1);
    if (record === undefined) return this.#diagnosis({ reason: 'unknown', cause: error }, []);
    const { pod, startedMillis = Infinity } = record;
    const subject = `pod ${pod.metadata.name}`;
    // The pod may have become ready since the request failed.
    const wasStarting = sentMillis - startedMillis < removedMillisMax && !hasReadinessProbe(pod);
    const failure =
      podFailureOf(record, sentMillis, this.#evidence) ??
      (wasStarting ? ({ type: 'no-readiness-probe' } as const) : undefined);
    if (failure === undefined)
      return this.#diagnosis({ reason: 'unknown', cause: `a request to ${subject} failed: ${error}` }, [pod]);
    if (this.#service().spec.publishNotReadyAddresses === true) {
      const cause = `${subject} received requests while it was down, because the Service sets publishNotReadyAddresses`;
      const remedy = 'send client traffic through a Service without publishNotReadyAddresses';
      return this.#diagnosis({ reason: 'not-ready-published', cause, remedy }, [pod]);
    }
    if (failure.type === 'node-failure') {
      const cause = `${subject} stayed in the endpoints for a while after ${pod.spec.nodeName} ${faultTexts[failure.fault]}`;
      const remedy =
        'retry failed connections in clients, because Kubernetes needs time to detect a failed node';
      return this.#diagnosis({ reason: 'node-failure', cause, remedy }, [pod]);
    }
    if (record.deletedMillis !== undefined)
      return this.#diagnosis(stoppedEarly(pod, sentMillis - record.deletedMillis), [pod]);
    return this.#diagnosis(this.#explain({ failure, pods: [pod], subject }), [pod]);
  }

  full(request: FailedRequest): Diagnosis {
    const { sentMillis } = request;
    const { state } = this.#evidence;
    if (state.byUid(this.#service().metadata.uid) === undefined)
      return this.#diagnosis({ reason: 'deletion', cause: 'the Service was deleted' }, []);
    const candidates = this.#records().filter(
      ({ pod, removedMillis = Infinity, exitedMillis = Infinity }) =>
        Math.min(removedMillis, isPodTerminal(pod) ? exitedMillis : Infinity) >=
        sentMillis - removedMillisMax,
    );
    // A replacement that is still starting has not caused the outage.
    const served = candidates.filter(({ hasBeenReady }) => hasBeenReady === true);
    const recent = served.length > 0 ? served : candidates;
    if (recent.length === 0) return this.#diagnosis({ reason: 'no-pods', cause: this.#noPodsText() }, []);
    const failures = recent.map((record) => podFailureOf(record, sentMillis, this.#evidence));
    // If a pod is healthy, the failure is that of the endpoint to which the proxy still sent the request.
    if (failures.includes(undefined) && request.tried.length > 0) return this.partial(request);
    const replaced = failures.filter((one) => one?.type !== 'no-readiness-probe').length;
    const groups = precedence.flatMap((type): Group[] => {
      const pods = recent.filter((_, i) => failures[i]?.type === type).map(({ pod }) => pod);
      const failure = failures.find((one) => one?.type === type);
      if (failure === undefined) return [];
      const subject =
        type === 'no-readiness-probe'
          ? `${pods.length === 1 ? 'a new pod' : 'new pods'} of ${namesText(pods.map((pod) => this.#workloadName(pod)))}`
          : this.#subjectOf(pods, pods.length === replaced);
      return [{ failure, pods, subject }];
    });
    const explanations = groups.map((group) => this.#explain(group));
    const main = explanations[0] ?? { reason: 'unknown', cause: request.error };
    const cause = [main, ...explanations.slice(1)].map((one) => one.cause).join('; ');
    return this.#diagnosis(
      { ...main, cause },
      groups.flatMap(({ pods }) => pods),
    );
  }

  obstacle(): ReturnType<OutageExplainer['obstacle']> {
    return recoveryObstacle(this.#existingPods(), this.#evidence);
  }

  /** Returns why the Service has not answered any request. `last` is the last of them. */
  neverAnswered(last: FailedRequest | undefined): string {
    const pods = this.#existingPods();
    const reasons = pods.map((pod) => whyNotRunning(pod, this.#evidence.state));
    if (pods.length === 0) return this.#noPodsText();
    if (!reasons.includes(undefined)) return `pod ${pods[0]!.metadata.name} is ${reasons[0]}`;
    if (last === undefined) return 'the run ended before a request was answered';
    return `its pods are running, but ${last.error}; check the Service's targetPort`;
  }

  #explain({ failure, pods, subject }: Group): Explanation {
    const reason = failure.type;
    const isOne = pods.length === 1;
    const was = isOne ? 'was' : 'were';
    const onNodes = namesText(pods.map(({ spec }) => spec.nodeName ?? ''));
    switch (failure.type) {
      case 'node-failure':
        return this.#explainNodeFailure({ failure, pods, subject }, faultTexts[failure.fault]);
      case 'node-not-ready':
        return { reason, cause: `${subject} ${was} on ${onNodes}, which the control plane considered lost` };
      case 'eviction':
        return this.#explainEviction({ failure, pods, subject });
      case 'preemption':
        return {
          reason,
          cause: `${subject} ${was} preempted by a pod with a higher priority`,
          remedy: 'set a higher priorityClassName, or add capacity',
        };
      case 'node-pressure':
        return {
          reason,
          cause: `the kubelet of ${onNodes} evicted ${subject}`,
          remedy: 'set resource requests that cover what the containers use',
        };
      case 'recreate-strategy':
        return {
          reason,
          cause: `strategy Recreate stopped ${subject} before new pods started`,
          remedy: 'use strategy RollingUpdate',
        };
      case 'rollout':
        return {
          reason,
          cause: `a rollout stopped ${subject} before a new pod was ready`,
          remedy: isKind(workloadOf(pods[0]!, this.#evidence.state), statefulSets)
            ? 'run at least 2 replicas, because a StatefulSet stops a pod before it replaces it'
            : 'set maxUnavailable to 0 and maxSurge to 1 or more',
        };
      case 'scaled-to-zero':
        return { reason, cause: `${this.#workloadName(pods[0]!)} was scaled to 0 replicas` };
      case 'deletion':
        return { reason, cause: `${subject} ${was} deleted` };
      case 'dependency': {
        const service = failure.service.replace(`${this.#service().metadata.namespace}/`, '');
        return {
          reason,
          cause: `${this.#workloadName(pods[0]!)} depends on ${service}, which was down`,
          remedy: `prevent the outage of ${service}`,
        };
      }
      case 'container-exit':
        return { reason, cause: `a container of ${subject} ${failure.detail}` };
      case 'no-readiness-probe':
        return {
          reason,
          cause: `${subject} received traffic before ${isOne ? 'it was' : 'they were'} ready: no readiness probe`,
          remedy: 'add a readinessProbe',
        };
      case 'not-ready':
        return { reason, cause: `${subject} ${was} not ready` };
    }
  }

  #explainNodeFailure({ pods, subject }: Group, faultText: string): Explanation {
    const { state } = this.#evidence;
    const names = [...new Set(pods.map(({ spec }) => spec.nodeName ?? ''))];
    const zoneOf = (name: string): string | undefined =>
      state.get(nodes, undefined, name)?.metadata.labels?.['topology.kubernetes.io/zone'];
    const zone = zoneOf(names[0]!);
    const inZone = state
      .list(nodes)
      .map(({ metadata }) => metadata.name)
      .filter((name) => zone !== undefined && zoneOf(name) === zone);
    const since = this.#evidence.faults.since(names[0]!, 0)?.firstMillis ?? 0;
    const isZoneFailure =
      inZone.length > 1 &&
      names.every((name) => inZone.includes(name)) &&
      inZone.every((name) => this.#evidence.faults.since(name, since) !== undefined);
    const where = isZoneFailure ? `in zone ${zone}` : `on ${namesText(names)}`;
    const cause = `${subject} ${pods.length === 1 ? 'was' : 'were'} ${where}, which ${faultText}`;
    const reason = isZoneFailure ? 'zone-failure' : 'node-failure';
    if (pods.length === 1) return { reason, cause, remedy: moreReplicas };
    if (!isZoneFailure && names.length > 1) return { reason, cause };
    const key = isZoneFailure ? 'topology.kubernetes.io/zone' : 'kubernetes.io/hostname';
    return { reason, cause, remedy: `spread the replicas with a topologySpreadConstraint on ${key}` };
  }

  #explainEviction({ pods, subject }: Group): Explanation {
    const { state } = this.#evidence;
    const { metadata, spec } = pods[0]!;
    const isDrain = state.get(nodes, undefined, spec.nodeName ?? '')?.spec?.unschedulable === true;
    const budget = state
      .list(podDisruptionBudgets)
      .find(
        ({ metadata: { namespace }, spec: { selector } }) =>
          namespace === metadata.namespace &&
          selector !== undefined &&
          matchesLabelSelector(selector, metadata.labels),
      );
    const isOne = pods.length === 1;
    const evicted = `${isDrain ? 'a drain' : 'a client of the Eviction API'} evicted ${subject}${isOne ? '' : ' at once'}`;
    const allowed =
      budget === undefined
        ? `no PodDisruptionBudget covers ${isOne ? 'it' : 'them'}`
        : `PodDisruptionBudget ${budget.metadata.name} allows that`;
    const protect = `${budget === undefined ? 'add a' : 'use a'} PodDisruptionBudget that keeps one available`;
    const remedy = isOne ? `run at least 2 replicas, and ${protect}` : protect;
    return { reason: 'eviction', cause: `${evicted}; ${allowed}`, remedy };
  }

  /** `areAll` is set if the pods are all that were serving. */
  #subjectOf(pods: readonly Pod[], areAll: boolean): string {
    const workloads = namesText(pods.map((pod) => this.#workloadName(pod)));
    if (!areAll)
      return `${pods.length === 1 ? 'pod' : 'pods'} ${namesText(pods.map(({ metadata }) => metadata.name))}`;
    if (pods.length > 1)
      return `${pods.length === 2 ? 'both' : `all ${pods.length}`} replicas of ${workloads}`;
    const { spec } = workloadOf(pods[0]!, this.#evidence.state) as { spec?: { replicas?: number } };
    return `the only ${(spec?.replicas ?? 1) > 1 ? 'running ' : ''}replica of ${workloads}`;
  }

  #workloadName(pod: Pod): string {
    return workloadOf(pod, this.#evidence.state).metadata.name;
  }

  #noPodsText(): string {
    const service = this.#service();
    const { selector = {} } = service.spec;
    const unplaced = this.#evidence.state
      .list(daemonSets)
      .find(
        ({ metadata, spec, status }) =>
          metadata.namespace === service.metadata.namespace &&
          status?.desiredNumberScheduled === 0 &&
          matchesLabelSelector({ matchLabels: selector }, spec.template.metadata?.labels),
      );
    if (unplaced === undefined) return `no running pod matches its selector ${labelsText(selector)}`;
    const nodeSelector = labelsText(unplaced.spec.template.spec.nodeSelector ?? {});
    return `no node satisfies the ${nodeSelector && `node selector ${nodeSelector}, `}affinity and tolerations of DaemonSet ${unplaced.metadata.name}`;
  }

  #records(): readonly PodRecord[] {
    return this.#evidence.history.selectedBy(this.#service());
  }

  #existingPods(): readonly Pod[] {
    return this.#records().flatMap(({ pod, removedMillis }) => (removedMillis === undefined ? [pod] : []));
  }

  #diagnosis(explanation: Explanation, pods: readonly Pod[]): Diagnosis {
    return { ...explanation, objects: [this.#service(), ...pods.slice(0, namesShownMax)].map(objectLabel) };
  }
}

function labelsText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}

/** Explains a request that was sent to a pod `lagMillis` after its deletion was requested. */
function stoppedEarly({ metadata, spec }: Pod, lagMillis: number): Explanation {
  if (lagMillis > propagationMillisMax) {
    const cause = `pod ${metadata.name} was still in a node's endpoints ${secondsText(lagMillis, 1)} after its deletion, because updates from the control plane were delayed`;
    return { reason: 'stale-endpoints', cause };
  }
  const reason = 'stopped-while-in-endpoints';
  const cause = `pod ${metadata.name} stopped before it was removed from the endpoints`;
  if (spec.containers.some(({ lifecycle }) => lifecycle?.preStop !== undefined))
    return {
      reason,
      cause: `${cause}: its preStop hook has no delay`,
      remedy: 'sleep in the hook, or set `stop` in a behaviour if the real hook or container keeps serving',
    };
  const remedy = 'add `lifecycle: {preStop: {sleep: {seconds: 5}}}` to the container';
  return { reason, cause: `${cause}: no preStop delay`, remedy };
}

function hasReadinessProbe({ spec }: Pod): boolean {
  return spec.containers.some(({ readinessProbe }) => readinessProbe !== undefined);
}

/** Lists distinct names as "a, b and c". */
function namesText(all: readonly string[]): string {
  const distinct = [...new Set(all)];
  const more = distinct.length - namesShownMax;
  const names = more > 0 ? [...distinct.slice(0, namesShownMax), `${more} more`] : distinct;
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
