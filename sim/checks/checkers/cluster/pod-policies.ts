/** What a pod's spec requires of its kubelet. It is written independently of the kubelet's code. */

import { allContainerStatuses, isSidecar } from '../../../../src/api/pods/all-containers.ts';
import { mirrorAnnotation } from '../../../../src/api/pods/annotations.ts';
import type { Container, ContainerStatus, Pod } from '../../../../src/api/types/pod.ts';

/** A static pod runs under another UID than its mirror has. */
export function localUidOf({ metadata }: Pod): string {
  return metadata.annotations?.[mirrorAnnotation] ?? metadata.uid;
}

export function statusOf(pod: Pod | undefined, name: string): ContainerStatus | undefined {
  return allContainerStatuses(pod?.status).find((one) => one.name === name);
}

export function graceMillisOf({ metadata, spec }: Pod): number {
  return 1000 * (metadata.deletionGracePeriodSeconds ?? spec.terminationGracePeriodSeconds ?? 30);
}

export function isCritical({ spec: { priority = 0 } }: Pod): boolean {
  return priority >= 2e9;
}

export function roleOf({ spec }: Pod, name: string): 'init' | 'sidecar' | 'regular' | 'ephemeral' {
  const init = spec.initContainers?.find((one) => one.name === name);
  if (init !== undefined) return isSidecar(init) ? 'sidecar' : 'init';
  return spec.containers.some((one) => one.name === name) ? 'regular' : 'ephemeral';
}

/** Returns the action of the restart rule or policy that applies to an exit, or undefined if the exit is final. */
export function restartAfter(pod: Pod, container: Container, exitCode: number): string | undefined {
  const role = roleOf(pod, container.name);
  const { restartPolicyRules = [], restartPolicy = pod.spec.restartPolicy ?? 'Always' } = container;
  const action = restartPolicyRules.find(
    ({ exitCodes: { operator, values = [] } }) => (operator === 'NotIn') !== values.includes(exitCode),
  )?.action;
  if (action === 'RestartAllContainers') return action;
  if (role === 'ephemeral' || (role === 'init' && exitCode === 0)) return undefined;
  return restartPolicy === 'Always' || (restartPolicy === 'OnFailure' && exitCode !== 0) ? 'Restart' : action;
}

/** Returns the terminal phase that follows from the reported exits, if one does. */
export function outcomeOf(pod: Pod): 'Succeeded' | 'Failed' | undefined {
  const finalCodeOf = (container: Container): number | undefined => {
    const code = statusOf(pod, container.name)?.state?.terminated?.exitCode;
    return code === undefined || restartAfter(pod, container, code) ? undefined : code;
  };
  if (pod.spec.initContainers?.some(finalCodeOf)) return 'Failed';
  const codes = pod.spec.containers.map(finalCodeOf);
  if (codes.includes(undefined)) return undefined;
  return codes.some(Boolean) ? 'Failed' : 'Succeeded';
}
