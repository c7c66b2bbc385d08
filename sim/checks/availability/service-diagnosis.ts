import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodReady, isPodTerminal, isPodTerminating } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { daemonSets, replicaSets, services, statefulSets } from '../../../src/client/resources.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { labelsText } from '../../cluster/input/scenario-scope.ts';
import { replicasOf, workloadOf } from '../../cluster/pod-owner.ts';
import { isReallyReady, isReallyRunning } from '../../cluster/pod-problems.ts';
import { culpritOf, type Diagnosis, type Explanation } from '../../cluster/service-report.ts';
import { isNodeLocal } from './callers.ts';
import type { FailedRequest, OutageExplainer } from './outage-tracker.ts';
import {
  explainGroup,
  faultTexts,
  namesShownMax,
  namesText,
  stoppedEarly,
  stoppedInFlight,
  type Entrance,
  type Group,
} from './pod-explanations.ts';
import { podFailureOf, sidecarFailureOf, type PodFailure } from './pod-failure.ts';
import type { PodRecord } from './pod-history.ts';
import { podObstacle } from './pod-obstacle.ts';
import { testedPort } from './service-workload.ts';
import { creationObstacle, podStall } from './stall-causes.ts';
import { killDiagnosis } from './container-incidents.ts';
import type { PodEvidence } from './evidence.ts';

/** A pod that was removed longer than this before an outage did not cause it. */
const removedMillisMax = 2000;

/** If pods fail in different ways, the first of these is the outage's reason. */
const precedence: readonly PodFailure['type'][] = [
  'spot-reclaim',
  'node-failure',
  'node-not-ready',
  'recreate-strategy',
  'eviction',
  'preemption',
  'node-pressure',
  'scaled-to-zero',
  'chaos',
  'dependency',
  'container-exit',
  'sidecar-not-ready',
  'no-readiness-probe',
  'shallow-readiness-probe',
  'rollout',
  'deletion',
  'not-ready',
];

/** Explains the failures of one Service in terms of the user's objects. */
export class ServiceDiagnosis implements OutageExplainer {
  readonly #service: () => Service;
  readonly #evidence: PodEvidence;
  readonly #entrance: Entrance;

  /** `service` returns the Service's last version. */
  constructor(service: () => Service, evidence: PodEvidence, entrance: Entrance) {
    this.#entrance = entrance;
    this.#service = service;
    this.#evidence = evidence;
  }

  partial(request: FailedRequest): Diagnosis {
    const { sentMillis, tried, error, diagnosis, quorum } = request;
    if (diagnosis !== undefined || quorum !== undefined) return this.full(request);
    // A replacement may already have the address of the pod that the proxy meant.
    const holders = this.#records().filter(({ ip }) => ip !== undefined && tried.includes(ip));
    const record = holders.findLast(({ readyMillis }) => readyMillis !== undefined) ?? holders.at(-1);
    if (request.isReset === true && record?.deletedMillis !== undefined)
      return this.#diagnosis(stoppedInFlight(record), [record.pod]);
    if (this.#service().spec.publishNotReadyAddresses === true && tried.length > 0) {
      // After a reboot, the endpoints can have an address that the pod no longer has.
      const cause = `pod ${record?.pod.metadata.name ?? tried[0]} received requests while it was down, because the Service sets publishNotReadyAddresses`;
      const remedy = 'send client traffic through a Service without publishNotReadyAddresses';
      return this.#diagnosis(
        { reason: 'not-ready-published', cause, remedy, culprit: culpritOf(this.#service()) },
        record === undefined ? [] : [record.pod],
      );
    }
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
    if (failure.type === 'node-failure') {
      const cause = `${subject} stayed in the endpoints for a while after ${pod.spec.nodeName} ${faultTexts[failure.fault]}`;
      const remedy =
        'retry failed connections in clients, because Kubernetes needs time to detect a failed node';
      return this.#diagnosis(
        { reason: 'node-failure', cause, ...(!this.#entrance.hasRetries && { remedy }) },
        [pod],
      );
    }
    const early =
      record.deletedMillis === undefined || failure.type === 'spot-reclaim'
        ? undefined
        : stoppedEarly(
            pod,
            sentMillis - record.deletedMillis,
            this.#entrance,
            this.#evidence.state.injected.hasAny,
          );
    return this.#diagnosis(early ?? explainGroup({ failure, pods: [pod], subject }, this.#evidence), [pod]);
  }

  /** `visited` has the dependencies through which the outage has been followed to this Service. */
  full(request: FailedRequest, visited: readonly string[] = []): Diagnosis {
    const own = this.#ownCause(request);
    if (own.reason !== 'dependency' || request.isPartial === true) return own;
    const key = own.details.dependency ?? own.details.service;
    const [namespace, name = ''] = key.split('/');
    const service = this.#evidence.state.get(services, namespace, name);
    if (service === undefined || visited.includes(key)) return own;
    const next = new ServiceDiagnosis(() => service, this.#evidence, { via: 'proxy', delayMillis: 0 }).full(
      { sentMillis: request.sentMillis, error: request.error, tried: [], inRotation: [] },
      [...visited, key],
    );
    const { source = next, cause, remedy, objects } = next;
    if (source.reason === 'unknown' || source.reason === 'dependency') return own;
    return {
      ...own,
      cause: `${own.cause}: ${cause}`,
      ...(remedy !== undefined && { remedy }),
      objects: [...own.objects, ...objects],
      source,
    };
  }

  #ownCause(request: FailedRequest): Diagnosis {
    const { sentMillis, diagnosis, quorum } = request;
    if (diagnosis !== undefined) return this.#diagnosis(diagnosis, []);
    const { state } = this.#evidence;
    if (state.byUid(this.#service().metadata.uid) === undefined)
      return this.#diagnosis({ reason: 'deletion', cause: 'the Service was deleted' }, []);
    if (request.isReset === true && quorum === undefined && request.tried.length > 0)
      return this.partial(request);
    const node = isNodeLocal(this.#service()) ? request.cutOffNode : undefined;
    const candidates = this.#records()
      .filter(({ pod }) => (node ?? pod.spec.nodeName) === pod.spec.nodeName)
      .filter(
        ({ pod, removedMillis = Infinity, exitedMillis = Infinity }) =>
          Math.min(removedMillis, isPodTerminal(pod) ? exitedMillis : Infinity) >=
          sentMillis - removedMillisMax,
      );
    // A replacement that was still starting has not caused the outage.
    const served = candidates.filter(({ readyMillis = Infinity }) => readyMillis <= sentMillis);
    const recent = served.length > 0 ? served : candidates;
    if (recent.length === 0 && node !== undefined)
      return this.#diagnosis(noPodOnNode(this.#service(), node), []);
    if (recent.length === 0 || this.#service().spec.type === 'ExternalName')
      return this.#diagnosis({ reason: 'no-pods', cause: this.#noPodsText() }, []);
    const failures = recent.map((record) => this.#failureOf(record, sentMillis));
    const healthy = recent.filter((_, i) => failures[i] === undefined);
    const unexplained = this.#unexplainedFailures(request, healthy);
    if (unexplained !== undefined) return unexplained;
    // If a pod is healthy, the failure is that of the endpoint to which the proxy still sent the request.
    if (failures.includes(undefined) && request.tried.length > 0 && quorum === undefined)
      return this.partial(request);
    const replaced = failures.filter((one) => one?.type !== 'no-readiness-probe').length;
    const groups = precedence.flatMap((type): Group[] => {
      const pods = recent.filter((_, i) => failures[i]?.type === type).map(({ pod }) => pod);
      const failure = failures.find((one) => one?.type === type);
      if (failure === undefined) return [];
      const subject =
        type === 'no-readiness-probe'
          ? `${pods.length === 1 ? 'a new pod' : 'new pods'} of ${namesText(pods.map((pod) => this.#workloadName(pod)))}`
          : this.#subjectOf(pods, pods.length === replaced && node === undefined);
      return [{ failure, pods, subject }];
    });
    // The pods that outlived a fault would have served, had a dependency, a probe or a limit not stopped them.
    const isDecisive = ({ failure, pods }: Group): number =>
      Number(
        served.length > 0 &&
          (failure.type === 'dependency' ||
            failure.type === 'sidecar-not-ready' ||
            (failure.type === 'not-ready' && pods.some((pod) => this.#failsReadiness(pod))) ||
            (failure.type === 'container-exit' && failure.kill !== undefined)),
      );
    const explanations = groups
      .toSorted((a, b) => isDecisive(b) - isDecisive(a))
      .map((group) => explainGroup(group, this.#evidence));
    const main = explanations[0] ?? { reason: 'unknown', cause: request.error };
    const starting = candidates.filter(
      (one) => !recent.includes(one) && one.deletedMillis === undefined && isReallyRunning(one.pod, state),
    ).length;
    const cause = [
      ...[main, ...explanations.slice(1)].map((one) => one.cause),
      ...(main.reason === 'eviction' && starting > 0
        ? [`${starting === 1 ? '1 replacement was' : `${starting} replacements were`} running but not ready`]
        : []),
      ...(node === undefined
        ? []
        : ['with internalTrafficPolicy Local, callers use only the pods on their node']),
    ].join('; ');
    const explanation = { ...main, cause };
    return this.#diagnosis(
      quorum === undefined ? explanation : lostQuorum(explanation, request),
      groups.flatMap(({ pods }) => pods),
    );
  }

  /** A fault of one pod does not explain an outage in which pods without a fault have failed too. */
  #unexplainedFailures({ probeErrors }: FailedRequest, healthy: readonly PodRecord[]): Diagnosis | undefined {
    const failed = healthy.filter(({ ip = '' }) => probeErrors?.get(ip) !== undefined);
    if (probeErrors === undefined || probeErrors.size < 2 || failed.length === 0) return undefined;
    const pods = failed.map(({ pod }) => pod);
    const cause = `${this.#subjectOf(pods, false)} had no fault but failed too (${probeErrors.get(failed[0]!.ip!)}), so the cause is in the application or in one of its dependencies`;
    return this.#diagnosis({ reason: 'unknown', cause }, pods);
  }

  obstacle(sinceMillis: number): Diagnosis | undefined {
    const { state, faults, network } = this.#evidence;
    const pods = this.#existingPods();
    const obstacles = pods.map((pod) => podObstacle(pod, this.#evidence) ?? this.#killOf(pod, sinceMillis));
    // Nothing prevents recovery while a pod is starting normally.
    const isRecovering = pods.some(
      (pod, i) =>
        obstacles[i] === undefined &&
        pod.metadata.deletionTimestamp === undefined &&
        !isPodTerminal(pod) &&
        !(isPodReady(pod) && isReallyReady(pod, state)) &&
        faults.since(pod.spec.nodeName ?? '', network.world.now) === undefined,
    );
    if (isRecovering) return undefined;
    return (
      obstacles.find((one) => one !== undefined) ??
      (pods.every(isPodTerminating) ? this.#creationObstacle() : undefined)
    );
  }

  /** Returns the probe or limit that keeps a replacement from ever becoming ready. `sim test` reports that by itself. */
  #killOf({ metadata }: Pod, sinceMillis: number): Diagnosis | undefined {
    const { history, network, state } = this.#evidence;
    const record = network.isWritten === true ? history.of(metadata.uid) : undefined;
    if (record === undefined) return undefined;
    // A pod without a readiness probe is Ready between its kills, although it never serves.
    const { readyMillis, exitedMillis = 0, lastExit } = record;
    const isKilledSince =
      exitedMillis > sinceMillis && ['memory', 'starting'].includes(lastExit?.kill?.type ?? '');
    return readyMillis === undefined || isKilledSince ? killDiagnosis(record, state) : undefined;
  }

  /** Returns why the Service has not answered any request. `last` is the most telling of them. */
  neverAnswered(last: FailedRequest | undefined): Diagnosis {
    if (last?.diagnosis !== undefined) return this.#diagnosis(last.diagnosis, []);
    const pods = this.#existingPods();
    if (pods.length === 0)
      return (
        this.#creationObstacle() ?? this.#diagnosis({ reason: 'no-pods', cause: this.#noPodsText() }, [])
      );
    const stall = pods.map((pod) => podStall(pod, this.#evidence)).find((one) => one !== undefined);
    const cause =
      last === undefined
        ? 'the run ended before a request was answered'
        : `its pods are running, but ${last.error}`;
    return this.#diagnosis(
      stall ?? { reason: last?.quorum === undefined ? 'unknown' : 'quorum', cause },
      pods,
    );
  }

  #failureOf(record: PodRecord, sinceMillis: number): PodFailure | undefined {
    const failure = podFailureOf(record, sinceMillis, this.#evidence);
    const isVague =
      failure?.type === 'not-ready' || (failure?.type === 'container-exit' && failure.kill === undefined);
    const port = testedPort(this.#service(), this.#entrance.port);
    return (isVague && port.ok ? sidecarFailureOf(record, port.value, this.#evidence) : undefined) ?? failure;
  }

  /** Reports whether a container of the pod has finished its start and is not ready. */
  #failsReadiness({ metadata, status }: Pod): boolean {
    return this.#evidence.network
      .containersAt(status?.podIP ?? '')
      .some(
        ({ facts, model }) => facts.podUid === metadata.uid && !facts.ready && model?.isStarting === false,
      );
  }

  #creationObstacle(): Diagnosis | undefined {
    const { state } = this.#evidence;
    return [...state.list(replicaSets), ...state.list(statefulSets), ...state.list(daemonSets)]
      .filter(
        ({ metadata, spec }) =>
          state.warningOf(metadata.uid) !== undefined &&
          selects(this.#service(), {
            metadata: { ...metadata, labels: spec.template?.metadata?.labels ?? {} },
          }),
      )
      .map((controller) => creationObstacle(controller, state))
      .find((one) => one !== undefined);
  }

  /** `areAll` is set if the pods are all that were serving. */
  #subjectOf(pods: readonly Pod[], areAll: boolean): string {
    const workloads = namesText(pods.map((pod) => this.#workloadName(pod)));
    if (!areAll)
      return `${pods.length === 1 ? 'pod' : 'pods'} ${namesText(pods.map(({ metadata }) => metadata.name))}`;
    const replicas = replicasOf(workloadOf(pods[0]!, this.#evidence.state)) ?? 0;
    const noun = replicas > pods.length ? 'running replica' : 'replica';
    if (pods.length === 1) return `the only ${noun} of ${workloads}`;
    // Replacements and surge pods are not further replicas.
    if (replicas > 0 && replicas < pods.length && workloads === this.#workloadName(pods[0]!))
      return `all pods of ${workloads}`;
    return `${pods.length === 2 ? 'both' : `all ${pods.length}`} ${noun}s of ${workloads}`;
  }

  #workloadName(pod: Pod): string {
    return workloadOf(pod, this.#evidence.state).metadata.name;
  }

  #noPodsText(): string {
    const service = this.#service();
    const { selector = {}, type, externalName } = service.spec;
    if (type === 'ExternalName') return `it is an ExternalName for ${externalName}, which did not respond`;
    if (Object.keys(selector).length === 0) return 'it has no selector, and no endpoint that responds';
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
    const culprit = culpritOf(
      pods.length === 0 ? this.#service() : workloadOf(pods[0]!, this.#evidence.state),
    );
    return {
      culprit,
      ...explanation,
      objects: [this.#service(), ...pods.slice(0, namesShownMax)]
        .map(objectLabel)
        .concat(explanation.details?.unusedBudget ?? []),
    };
  }
}

/** `trigger` explains what happened to the missing pods. */
function lostQuorum(trigger: Explanation, { error, quorum }: FailedRequest): Explanation {
  const spread = 'spread the members over at least three zones, so that no zone has a majority';
  const remedies: Partial<Record<Explanation['reason'], string>> = {
    eviction: `use a PodDisruptionBudget with minAvailable: ${quorum?.needed}`,
    rollout: 'replace one member at a time, and wait until it is ready',
    'node-failure': spread,
    'zone-failure': spread,
  };
  const remedy = remedies[trigger.reason];
  const details = {
    ...trigger.details,
    ...quorum,
    trigger: trigger.reason,
    ...(remedy === spread && { field: 'pod.topologySpreadConstraints' }),
  };
  return {
    ...trigger,
    reason: 'quorum',
    cause: `${error}: ${trigger.cause}`,
    ...(remedy !== undefined && { remedy }),
    details,
  };
}

function noPodOnNode({ metadata }: Service, node: string): Explanation {
  return {
    reason: 'traffic-policy',
    cause: `Service ${metadata.name} has internalTrafficPolicy Local, and no pod on ${node}`,
    remedy: 'set internalTrafficPolicy to Cluster, or run a pod on every node that has callers',
    details: { from: `Node ${node}` },
  };
}

function hasReadinessProbe({ spec }: Pod): boolean {
  return spec.containers.some(({ readinessProbe }) => readinessProbe !== undefined);
}
