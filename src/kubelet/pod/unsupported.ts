import { allContainers } from '../../api/pods/all-containers.ts';
import type { Container, Pod } from '../../api/types/core.ts';

/** Detects the pod features that affect behavior and that this kubelet does not implement. */
const asksOfPod: Readonly<Record<string, (pod: Pod) => boolean>> = {
  shareProcessNamespace: ({ spec }) => spec.shareProcessNamespace === true,
  'hostUsers: false': ({ spec }) => spec.hostUsers === false,
  runtimeClassName: ({ spec }) => spec.runtimeClassName !== undefined,
  'securityContext.appArmorProfile': ({ spec }) => namesAppArmorProfile(spec.securityContext),
  resourceClaims: ({ spec }) =>
    ((spec as { resourceClaims?: readonly unknown[] }).resourceClaims ?? []).length > 0,
};

/**
 * Only Localhost profiles are unsupported. RuntimeDefault means whatever the runtime applies, which may be no
 * profile.
 */
function namesAppArmorProfile(
  context: Pod['spec']['securityContext'] | Container['securityContext'],
): boolean {
  return context?.appArmorProfile?.type === 'Localhost';
}

const asksOfContainer: Readonly<Record<string, (container: Container) => boolean>> = {
  volumeDevices: ({ volumeDevices = [] }) => volumeDevices.length > 0,
  'container securityContext.appArmorProfile': ({ securityContext }) => namesAppArmorProfile(securityContext),
  fileKeyRef: ({ env = [] }) => env.some(({ valueFrom }) => valueFrom?.fileKeyRef !== undefined),
  RestartAllContainers: ({ restartPolicyRules = [] }) =>
    restartPolicyRules.some(({ action }) => action === 'RestartAllContainers'),
  recursiveReadOnly: ({ volumeMounts = [] }) =>
    volumeMounts.some(({ recursiveReadOnly }) => recursiveReadOnly === 'Enabled'),
};

/**
 * Returns a message naming the unsupported features that the pod uses, or undefined. Such a pod waits with
 * CreateContainerConfigError instead of silently running without them. volumes/registry.ts lists the
 * supported volume types.
 */
export function unsupportedBy(pod: Pod): string | undefined {
  const containers = allContainers(pod.spec);
  const asked = [
    ...Object.keys(asksOfPod).filter((name) => asksOfPod[name]!(pod)),
    ...Object.keys(asksOfContainer).filter((name) => containers.some(asksOfContainer[name]!)),
  ];
  return asked.length === 0 ? undefined : `this kubelet does not support ${asked.join(', ')}`;
}
