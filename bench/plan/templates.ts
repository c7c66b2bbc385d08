/**
 * Derives the pods that the controllers of a dump create next, which can differ from those that run.
 *
 * Invariant: for each container and resource, a replacement requests the larger amount of the pod and its
 * template.
 */

import { applicationName, findApplication } from '../../sim/manifests/dumps/applications.ts';
import type { ClusterDump } from '../../sim/manifests/dumps/cluster-dump.ts';
import { podsOfWorkload, type Workload } from '../../sim/manifests/dumps/pods.ts';
import { mapOf } from '../../src/api/formats/json.ts';
import { compareQuantities, mustParseQuantity } from '../../src/api/formats/quantity.ts';
import { hasCondition } from '../../src/api/jobs/status.ts';
import { pods as podResource } from '../../src/api/kinds/pods.ts';
import { policyOf, violationsOf, violationsText } from '../../src/api/pod-security/policy.ts';
import type { Container, Pod, PodSpec } from '../../src/api/types/pod.ts';
import { controllerOf } from '../../src/controllers/ownership.ts';

/** Bounds the pods of one template that are tried together. */
const podsPerTemplateMax = 100;

type Template = NonNullable<Workload['spec']['template']>;

const defaulted = new WeakMap<Template, Pod>();

/** A pod gets defaults that its template lacks, such as requests from limits, and the host ports of `hostNetwork`. */
function asPod(template: Template): Pod {
  return defaulted.getOrInsertComputed(
    template,
    () => podResource.strategy.applyDefaults({ metadata: {}, ...template } as Pod) as Pod,
  );
}

/** Returns why the API server would reject a new pod, although it keeps those that exist. */
export function whyRejected({ metadata, spec }: Pod, dump: ClusterDump): string | undefined {
  const classes = { PriorityClass: spec.priorityClassName, RuntimeClass: spec.runtimeClassName };
  for (const [kind, name] of Object.entries(classes))
    if (name && !name.startsWith('system-') && dump.kinds.has(kind) && !dump.find(kind, name))
      return `its ${kind} ${name} does not exist`;
  const { enforce } = policyOf(dump.find('Namespace', metadata.namespace)?.metadata.labels ?? {});
  const violations = violationsOf(enforce, { annotations: metadata.annotations ?? {}, spec: mapOf(spec) });
  return violations.length === 0 ? undefined : `it violates Pod Security: ${violationsText(violations)}`;
}

/**
 * Returns the replacement of a pod. It has what the template states, and what admission or a resize has added to the
 * pod, except for tolerations: one that the template lacks may have been removed from it.
 */
export function replacementOf(pod: Pod, given: Template): Pod {
  const { metadata, spec: template } = asPod(given);
  const { priority, ...spec } = pod.spec;
  const requested = new Set(
    spec.containers.flatMap(({ resources }) => Object.keys(resources?.requests ?? {})),
  );
  // Admission adds these for extended resources, and the DaemonSet controller for the states of a node.
  const added = spec.tolerations?.filter(
    ({ key = '' }) => requested.has(key) || key.startsWith('node.kubernetes.io/'),
  );
  const merged: PodSpec = {
    ...spec,
    ...template,
    ...(priority !== undefined &&
      spec.priorityClassName === (template.priorityClassName ?? spec.priorityClassName) && { priority }),
    containers: mergeByName(spec.containers, template.containers, withLargerRequests),
    initContainers: mergeByName(spec.initContainers, template.initContainers, withLargerRequests),
    volumes: mergeByName(spec.volumes, template.volumes, (_, volume) => volume),
    nodeSelector: { ...spec.nodeSelector, ...template.nodeSelector },
    affinity: { ...spec.affinity, ...template.affinity },
    tolerations: [...(template.tolerations ?? []), ...(added ?? [])],
  };
  const { generation: _stored, ...own } = pod.metadata;
  return { ...pod, metadata: { ...own, labels: { ...own.labels, ...metadata.labels } }, spec: merged };
}

function mergeByName<T extends { readonly name: string }>(
  present: readonly T[] = [],
  wanted: readonly T[] = [],
  merge: (present: T, wanted: T) => T,
): readonly T[] {
  const merged = new Map(present.map((item) => [item.name, item]));
  for (const item of wanted) merged.set(item.name, merge(merged.get(item.name) ?? item, item));
  return [...merged.values()];
}

function withLargerRequests(present: Container, wanted: Container): Container {
  const amounts = [present.resources?.requests, wanted.resources?.requests]
    .flatMap((list) => Object.entries(list ?? {}))
    .toSorted(([, a], [, b]) => compareQuantities(mustParseQuantity(a), mustParseQuantity(b)));
  return { ...wanted, resources: { ...wanted.resources, requests: Object.fromEntries(amounts) } };
}

/** Returns the pods that each workload will run again, but has none for among `active`, by its name. */
export function findIdleTemplates(
  dump: ClusterDump,
  active: readonly Pod[],
): ReadonlyMap<string, readonly Pod[]> {
  const running = new Set(active.map((pod) => findApplication(pod, dump).name));
  const templates = new Map<string, readonly Pod[]>();
  const add = (name: string, workload: Workload, replicas: number): void => {
    const spec = { ...workload.spec, replicas: Math.min(podsPerTemplateMax, Math.max(1, replicas)) };
    const pods = podsOfWorkload({ ...workload, spec }).filter(
      ({ metadata }) =>
        workload.kind !== 'StatefulSet' || !dump.find('Pod', metadata.name, metadata.namespace),
    );
    if (pods.length > 0)
      templates.set(
        name,
        pods.map((pod) => withNamespaceSelector(pod, dump)),
      );
  };
  const parallelismOf = ({ spec }: Workload): number =>
    Math.min(spec.parallelism ?? 1, spec.completions ?? Infinity);
  for (const kind of ['Deployment', 'ReplicaSet', 'ReplicationController'])
    for (const workload of dump.list<Workload>(kind))
      if (controllerOf(workload) === undefined || kind === 'Deployment')
        if (!running.has(applicationName(workload))) add(applicationName(workload), workload, 1);
  for (const set of dump.list<Workload>('StatefulSet')) {
    const claimed = countClaimedReplicas(set, dump);
    if (claimed > 0 || !running.has(applicationName(set))) add(applicationName(set), set, claimed);
  }
  for (const job of dump.list<Workload>('Job')) {
    const owner = controllerOf(job);
    const isFinished = ['Complete', 'Failed'].some((type) => hasCondition(mapOf(mapOf(job)['status']), type));
    // The last Job stands for a CronJob that the dump lacks.
    if (owner?.kind === 'CronJob')
      add(
        applicationName({ kind: owner.kind, metadata: { ...job.metadata, name: owner.name } }),
        job,
        parallelismOf(job),
      );
    else if (!isFinished && !running.has(applicationName(job)))
      add(applicationName(job), job, parallelismOf(job));
  }
  for (const cronJob of dump.list<Workload>('CronJob')) {
    const job = { ...cronJob, kind: 'Job', spec: mapOf(mapOf(mapOf(cronJob.spec)['jobTemplate'])['spec']) };
    add(applicationName(cronJob), job, parallelismOf(job));
  }
  return templates;
}

/** The admission plugin PodNodeSelector adds this to each new pod. */
function withNamespaceSelector(pod: Pod, dump: ClusterDump): Pod {
  const { annotations } = dump.find('Namespace', pod.metadata.namespace)?.metadata ?? {};
  const terms =
    annotations?.['scheduler.alpha.kubernetes.io/node-selector']?.matchAll(/([^\s,=]+)=([^\s,]*)/g) ?? [];
  const added = Object.fromEntries(Array.from(terms, ([, key, value]) => [key!, value!]));
  return { ...pod, spec: { ...pod.spec, nodeSelector: { ...added, ...pod.spec.nodeSelector } } };
}

/** A StatefulSet keeps the claims of the replicas that it has scaled down. */
function countClaimedReplicas({ metadata: { name, namespace }, spec }: Workload, dump: ClusterDump): number {
  const claim = spec.volumeClaimTemplates?.[0]?.metadata.name;
  let count = 0;
  while (dump.find('PersistentVolumeClaim', `${claim}-${name}-${count}`, namespace) !== undefined) count++;
  return count;
}
