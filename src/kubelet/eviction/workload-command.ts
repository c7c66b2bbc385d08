import type { Pod } from '../../api/types/pod.ts';

const deletableKinds: ReadonlySet<string> = new Set([
  'DaemonSet',
  'Job',
  'ReplicaSet',
  'ReplicationController',
  'StatefulSet',
]);
/** An owner's name is not validated, and the operator may paste the command into a shell. */
const namePattern = /^[a-z0-9][-a-z0-9.]*$/;

/** Returns the command that deletes a pod's workload, because its controller would replace the pod itself. */
export function deleteWorkloadCommand({ metadata }: Pod): string {
  const command = (kind: string, name: string): string =>
    `kubectl delete ${kind.toLowerCase()} ${name} -n ${metadata.namespace}`;
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  if (owner === undefined || !deletableKinds.has(owner.kind) || !namePattern.test(owner.name))
    return command('Pod', metadata.name);
  const suffix = `-${metadata.labels?.['pod-template-hash']}`;
  return owner.kind === 'ReplicaSet' && owner.name.endsWith(suffix)
    ? command('Deployment', owner.name.slice(0, -suffix.length))
    : command(owner.kind, owner.name);
}
