/**
 * Releases up to 0.7.0 admitted every pod in a namespace without a Pod Security label. An upgrade labels the
 * namespaces whose workloads violate `baseline`, so that those still get pods.
 *
 * Invariants:
 * - N1: A cluster that has enforced `baseline` from its creation never gets a label.
 * - N2: Templates count only when the first server is upgraded. Any user can store one later, but only a server of the
 *   old release admits its pods. So each other server, once upgraded, counts only pods, and does that once.
 */

import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import { enforceLabel, policyOf, privilegedLabels, violationsOf } from '../../api/pod-security/policy.ts';
import { podToCheck } from '../../api/pod-security/violations.ts';
import { podOrTemplateOf } from '../../api/pods/template-path.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import {
  defaultsToBaseline,
  type PodSecurityOptions,
} from '../../apiserver/admission/pod-security-options.ts';
import type { ApiClient } from '../../client/api-client.ts';
import {
  configMaps,
  cronJobs,
  daemonSets,
  deployments,
  jobs,
  namespaces,
  pods,
  replicaSets,
  replicationControllers,
  statefulSets,
} from '../../client/resources.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import type { Logger } from '../../platform/logger.ts';
import { serverNameOf, type StoreMembership } from './store.ts';

/**
 * On cluster-info, the IDs of the members that have yet to label namespaces, separated by commas. A cluster is created
 * with an empty list, and one of an earlier release has none.
 */
export const pendingAnnotation = 'drydock.dev/pod-security-pending';
/** On a namespace that an upgrade has labelled, the workloads that needed the label. */
const reasonAnnotation = 'drydock.dev/privileged-for';
const namedWorkloadsMax = 10;

const kinds = [
  cronJobs,
  daemonSets,
  deployments,
  jobs,
  pods,
  replicaSets,
  replicationControllers,
  statefulSets,
];

export interface UpgradedServer {
  readonly client: ApiClient;
  readonly logger: Logger;
  readonly podSecurity: PodSecurityOptions | undefined;
  readonly serverName: string;
  readonly membership: Pick<StoreMembership, 'members'>;
}

/** Does this server's part of the upgrade, if any. Safe to repeat after a failure. @throws ApiError, NetworkError */
export async function labelPrivilegedNamespaces(server: UpgradedServer): Promise<void> {
  const { client, logger, podSecurity } = server;
  const { pending, resourceVersion } = await readProgress(client);
  if (pending?.length === 0) return;
  const members = await server.membership.members();
  const others = members.filter((member) => serverNameOf(member) !== server.serverName);
  const isPending = ({ id }: ClusterMember): boolean => pending?.includes(String(id)) ?? true;
  if (!members.some((member) => !others.includes(member) && isPending(member))) return;
  for (const namespace of (await client.resource(namespaces).list()).items) {
    if (!defaultsToBaseline(namespace, podSecurity)) continue;
    const { name, resourceVersion: unchanged } = namespace.metadata;
    const names = await findViolators(client, namespace, pending === undefined ? kinds : [pods], podSecurity);
    if (names.length === 0) continue;
    const more = names.length > namedWorkloadsMax ? ` and ${names.length - namedWorkloadsMax} more` : '';
    const workloads = names.slice(0, namedWorkloadsMax).join(', ') + more;
    const metadata = {
      resourceVersion: unchanged,
      labels: privilegedLabels,
      annotations: { [reasonAnnotation]: workloads },
    };
    await client.resource(namespaces).patch(name, { metadata }, { type: 'merge' });
    logger.warn('labelled a namespace as privileged for its workloads', { namespace: name, workloads });
  }
  const remaining = others.filter(isPending).map(({ id }) => id);
  const metadata = { resourceVersion, annotations: { [pendingAnnotation]: remaining.join(',') } };
  await client
    .resource(configMaps)
    .patch('cluster-info', { metadata }, { namespace: 'kube-public', type: 'merge' });
}

/** Returns the namespaces that an upgrade has labelled, as `NAME: WORKLOADS`, or undefined if it has yet to do that. */
export async function listLabelledNamespaces(client: ApiClient): Promise<readonly string[] | undefined> {
  if ((await readProgress(client)).pending === undefined) return undefined;
  const { items } = await client.resource(namespaces).list({ labelSelector: `${enforceLabel}=privileged` });
  return items.flatMap(({ metadata: { name, annotations } }) =>
    annotations?.[reasonAnnotation] === undefined ? [] : `${name}: ${annotations[reasonAnnotation]}`,
  );
}

async function readProgress(client: ApiClient) {
  const { metadata } = await client.resource(configMaps).get('cluster-info', 'kube-public');
  const pending = metadata.annotations?.[pendingAnnotation]?.split(',').filter((id) => id !== '');
  return { pending, resourceVersion: metadata.resourceVersion };
}

/** Returns the names of a namespace's workloads that violate `baseline`, without those that another one owns. */
async function findViolators(
  client: ApiClient,
  { metadata: { name: namespace, labels } }: ApiObject,
  searched: typeof kinds,
  podSecurity: PodSecurityOptions | undefined,
): Promise<readonly string[]> {
  const standard = policyOf({ ...labels, [enforceLabel]: 'baseline' }, podSecurity?.defaults).enforce;
  const found: { readonly resource: string; readonly metadata: ApiObject['metadata'] }[] = [];
  for (const kind of searched) {
    for (const object of (await client.resource<ApiObject>(kind).list({ namespace })).items) {
      const { annotations, spec } = podToCheck(podOrTemplateOf(kind, object));
      // A replacement has none of the ephemeral containers that `kubectl debug` has left in a pod.
      const pod = { annotations, spec: { ...spec, ephemeralContainers: [] } };
      if (podSecurity?.exemptions.runtimeClasses.includes(textOf(spec['runtimeClassName']))) continue;
      if (isActive(object) && violationsOf(standard, pod).length > 0)
        found.push({ resource: kind.resource, metadata: object.metadata });
    }
  }
  const uids = new Set(found.map(({ metadata }) => metadata.uid));
  return found
    .filter(({ metadata }) => !metadata.ownerReferences?.some(({ uid }) => uids.has(uid)))
    .map(({ resource, metadata }) => `${resource}/${metadata.name}`);
}

/** What has finished, or is an earlier revision of a Deployment, creates no pod. */
function isActive(object: ApiObject): boolean {
  const { deletionTimestamp, ownerReferences = [] } = object.metadata;
  const { spec, status } = mapOf(object);
  const { phase, conditions } = mapOf(status);
  const isFinishedJob = listOf(conditions)
    .map(mapOf)
    .some((each) => (each['type'] === 'Complete' || each['type'] === 'Failed') && each['status'] === 'True');
  const isEarlierRevision =
    mapOf(spec)['replicas'] === 0 && ownerReferences.some(({ kind }) => kind === 'Deployment');
  return (
    deletionTimestamp === undefined &&
    phase !== 'Succeeded' &&
    phase !== 'Failed' &&
    !isFinishedJob &&
    !isEarlierRevision
  );
}
