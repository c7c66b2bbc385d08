import type { Container, Pod } from '../../api/types/pod.ts';
import type { Disk } from '../../platform/disk.ts';
import { handlerSupports, type RuntimeFeatures } from '../runtime/features.ts';
import type { ContainerSecurity } from '../runtime/runtime.ts';
import { readSeLinuxMode } from '../runtime/selinux.ts';
import { appArmorProfileOf } from './security.ts';

/** Returns a message naming the confinement that the container requests and the node lacks, or undefined. */
export function checkRuntimeFeatures(
  pod: Pod,
  container: Container,
  features: RuntimeFeatures | undefined,
  handler: string | undefined,
): string | undefined {
  const missing: string[] = [];
  if (
    pod.spec.securityContext?.supplementalGroupsPolicy === 'Strict' &&
    features?.supplementalGroupsPolicy !== true
  )
    missing.push('the policy Strict for supplemental groups (needs runc, crun or containerd 2.0)');
  const isRecursive = container.volumeMounts?.some(
    ({ recursiveReadOnly }) => recursiveReadOnly === 'Enabled',
  );
  if (isRecursive === true && !handlerSupports(features, handler, 'recursiveReadOnlyMounts'))
    missing.push('recursiveReadOnly (needs Linux 5.12, and runc or containerd 2.0)');
  const { type = 'Unconfined', localhostProfile = type } = appArmorProfileOf(pod, container) ?? {};
  if (type !== 'Unconfined' && features?.appArmor !== true)
    missing.push(`the AppArmor profile ${localhostProfile} (needs AppArmor, and runc, crun or containerd)`);
  return missing.length === 0 ? undefined : `this node does not support ${missing.join(', ')}`;
}

/**
 * Returns why a container must not start without its SELinux label, or undefined. The label confines nothing unless the
 * host enforces SELinux, so elsewhere the container runs as in Kubernetes. The type `spc_t` requests no confinement.
 */
export async function checkSeLinux(
  disk: Disk,
  { seLinuxOptions: label = {}, privileged }: ContainerSecurity,
  features: RuntimeFeatures | undefined,
): Promise<string | undefined> {
  const isConfining = privileged !== true && label.type !== 'spc_t' && Object.values(label).some(Boolean);
  if (!isConfining || features?.seLinux === true || (await readSeLinuxMode(disk)) !== 'enforcing')
    return undefined;
  return 'this node enforces SELinux, but does not support seLinuxOptions (needs containerd with enable_selinux)';
}
