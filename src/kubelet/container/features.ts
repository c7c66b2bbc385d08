import type { Container, Pod } from '../../api/types/pod.ts';
import { handlerSupports, type RuntimeFeatures } from '../runtime/features.ts';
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
