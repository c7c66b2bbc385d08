/** Explains why an application does not reach its desired state. */

import { mapOf, textOf } from '../../../src/api/formats/json.ts';
import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { pods, resourceQuotas, services } from '../../../src/client/resources.ts';
import { objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import { webhooksOf } from '../../manifests/adapt.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { labelsOf } from '../../manifests/pod-templates.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { creationFailure, isReallyReady, whyNotRunning } from '../../cluster/pod-problems.ts';
import { blame, type Diagnosis } from '../../cluster/service-report.ts';
import { dependencyFailed } from '../../cluster/traffic/request-failures.ts';
import { killDiagnosis } from './container-incidents.ts';
import type { PodEvidence } from './evidence.ts';
import { podObstacle } from './pod-obstacle.ts';

export function stallCauses(evidence: PodEvidence): readonly Diagnosis[] {
  const { state } = evidence;
  const all = state.list(pods);
  const causes = [
    ...[...state.all()].flatMap((object) => creationObstacle(object, state) ?? []),
    ...all
      .filter(({ spec }) => spec.restartPolicy === 'Always')
      .flatMap((pod) => podStall(pod, evidence) ?? []),
  ];
  // The pods of Jobs come and go, so they explain a failed wait only if nothing else does.
  return causes.length > 0 ? causes : all.flatMap((pod) => podObstacle(pod, evidence) ?? []);
}

/** Returns the calls of running containers that fail on their route, such as at a NetworkPolicy. */
export function blockedCalls(
  { network, calls }: PodEvidence,
  containers = network.containers(),
): readonly Diagnosis[] {
  return containers.flatMap((running) =>
    running.calls
      .filter(({ peers }) => peers === undefined || running.facts.failedDependency !== undefined)
      .flatMap((call) => calls.check(running, call)?.diagnosis ?? []),
  );
}

/** Returns why a pod is not running and ready. */
export function podStall(pod: Pod, evidence: PodEvidence): Diagnosis | undefined {
  const { state, history, network } = evidence;
  const { uid, name, deletionTimestamp } = pod.metadata;
  const obstacle = podObstacle(pod, evidence);
  if (obstacle !== undefined || deletionTimestamp !== undefined || isPodTerminal(pod)) return obstacle;
  const problem = whyNotRunning(pod, state);
  if (problem === undefined && isReallyReady(pod, state)) return undefined;
  const workload = workloadOf(pod, state);
  const record = history.of(uid);
  const containers = network
    .containersAt(pod.status?.podIP ?? '')
    .filter(({ facts }) => facts.podUid === uid);
  const known = blockedCalls(evidence, containers)[0] ?? (record && killDiagnosis(record, state));
  if (known !== undefined) return known;
  const service = containers.find(({ facts }) => facts.failedDependency !== undefined)?.facts
    .failedDependency;
  if (service !== undefined) return dependencyFailed(workload, service, false);
  const cause = `pod ${name} is ${problem ?? 'not serving'}`;
  const wasHealthy = isReallyReady(pod, state) || record?.lastExit?.ready === true;
  if (wasHealthy && record?.lastExit?.hasExited !== true && state.warningOf(uid)?.reason === 'Unhealthy')
    return blame(workload, {
      reason: 'probe-port',
      cause,
      remedy: 'probe a port on which the container listens',
    });
  const hasExited = allContainerStatuses(pod.status).some(
    ({ ready, state: { terminated } = {}, lastState }) =>
      !ready && terminated?.exitCode !== 0 && (terminated ?? lastState?.terminated) !== undefined,
  );
  return blame(workload, { reason: hasExited ? 'container-exit' : 'not-ready', cause });
}

/** Returns why the API server rejects the pods of a controller. */
export function creationObstacle(controller: ApiObject, state: ClusterState): Diagnosis | undefined {
  const message = creationFailure(controller, state)?.message;
  if (message === undefined) return undefined;
  const workload = workloadOf(controller, state);
  const cause = `${workload.kind} ${workload.metadata.name} cannot create pods: ${message}`;
  const details = { workload: objectLabel(workload) };
  const {
    webhook,
    quota: quotaName = '',
    exceeded = [],
  } = state.rejections.get(controller.metadata.uid) ?? {};
  if (webhook !== undefined) {
    const configuration = ['ValidatingWebhookConfiguration', 'MutatingWebhookConfiguration']
      .flatMap((kind) => state.list({ group: 'admissionregistration.k8s.io', kind }))
      .find((one) => webhooksOf(one as NewObject<ApiObject>).some(({ name }) => name === webhook));
    const called = configuration && webhooksOf(configuration).find(({ name }) => name === webhook);
    const { namespace, name } = mapOf(fieldAt(called, 'clientConfig', 'service'));
    const service = state.get(services, textOf(namespace), textOf(name));
    const labels = labelsOf(mapOf(fieldAt(controller, 'spec', 'template')));
    const remedy =
      service !== undefined && selects(service, { metadata: { ...controller.metadata, labels } })
        ? "exempt the webhook's own pods with a namespaceSelector or objectSelector, or set failurePolicy to Ignore"
        : 'keep the webhook available, narrow its rules and selectors, or set failurePolicy to Ignore';
    return blame(configuration ?? workload, {
      reason: 'webhook',
      cause,
      remedy,
      details: { ...details, webhook },
    });
  }
  const quota = state.get(resourceQuotas, controller.metadata.namespace, quotaName);
  if (quota === undefined) return blame(workload, { reason: 'creation-rejected', cause });
  return blame(quota, {
    reason: 'quota',
    cause,
    remedy: 'raise the quota, or replace pods without a surge',
    details: { ...details, exceeded: exceeded.join() },
  });
}
