import type { Pod } from '../../api/types/pod.ts';

/** The change of `spec` that stops the pods of each kind. None of them deletes an object or a claim. */
const stoppingSpecs: ReadonlyMap<string, object> = new Map([
  ['DaemonSet', { template: { spec: { nodeSelector: { stopped: 'true' } } } }],
  ['Deployment', { replicas: 0 }],
  ['Job', { suspend: true }],
  ['Pod', { activeDeadlineSeconds: 1 }],
  ['ReplicaSet', { replicas: 0 }],
  ['ReplicationController', { replicas: 0 }],
  // With `whenScaled: Delete`, scaling down would delete the claims.
  ['StatefulSet', { replicas: 0, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Retain' } }],
]);
/** An owner's name is not validated, and the operator may paste the command into a shell. */
const namePattern = /^[a-z0-9][-a-z0-9.]*$/;

/** Returns the command that stops a pod's workload, because its controller would replace the pod itself. */
export function stopWorkloadCommand({ metadata }: Pod): string {
  const command = (kind: string, name: string): string =>
    `kubectl patch ${kind.toLowerCase()} ${name} -n ${metadata.namespace} -p '${JSON.stringify({ spec: stoppingSpecs.get(kind) })}'`;
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  if (owner === undefined || !stoppingSpecs.has(owner.kind) || !namePattern.test(owner.name))
    return command('Pod', metadata.name);
  const suffix = `-${metadata.labels?.['pod-template-hash']}`;
  return owner.kind === 'ReplicaSet' && owner.name.endsWith(suffix)
    ? command('Deployment', owner.name.slice(0, -suffix.length))
    : command(owner.kind, owner.name);
}
