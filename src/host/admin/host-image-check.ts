/** Finds the workloads whose namespace does not admit the image `host`. */

import { listOf, mapOf } from '../../api/formats/json.ts';
import { admitsHostImage, hostImage, hostImageUsersOf, labelCommandOf } from '../../api/pods/host-image.ts';
import { podSpecOf } from '../../api/pods/template-path.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { ApiClient } from '../../client/api-client.ts';
import {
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
import { connectToThisHost } from './administrator.ts';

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

/** Returns the workloads that need a label, with the commands that set it, or undefined. @throws UserError, ApiError, NetworkError */
export async function findHostImageProblem(kubeconfig: string): Promise<string | undefined> {
  return await describeHostImageProblem(connectToThisHost({ kubeconfig }).client);
}

export async function describeHostImageProblem(client: ApiClient): Promise<string | undefined> {
  const users: { readonly resource: string; readonly object: ApiObject }[] = [];
  for (const kind of kinds) {
    const { items } = await client.resource<ApiObject>(kind).list();
    for (const object of items)
      if (hostImageUsersOf(podSpecOf(kind, object)).length > 0 && isActive(object))
        users.push({ resource: kind.resource, object });
  }
  const uids = new Set(users.map(({ object }) => object.metadata.uid));
  const workloads = users.filter(
    ({ object }) => !object.metadata.ownerReferences?.some(({ uid }) => uids.has(uid)),
  );
  const affected = (await client.resource(namespaces).list()).items
    .filter((namespace) => !admitsHostImage(namespace))
    .map(({ metadata: { name } }) => ({
      name,
      names: workloads
        .filter(({ object }) => object.metadata.namespace === name)
        .map(({ resource, object }) => `${resource}/${object.metadata.name}`),
    }))
    .filter(({ names }) => names.length > 0);
  if (affected.length === 0) return undefined;
  return [
    `the image "${hostImage}" is admitted only in kube-system and in privileged namespaces, so these workloads could not get new pods:`,
    ...affected.map(({ name, names }) => `  in ${name}: ${names.join(', ')}`),
    "Give them another image, or label their namespaces if their users may read the nodes' files:",
    ...affected.map(({ name }) => `  ${labelCommandOf(name)}`),
  ].join('\n');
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
