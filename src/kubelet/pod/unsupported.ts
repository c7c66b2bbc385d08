import { allContainers } from '../../api/pods/all-containers.ts';
import type { Container, Pod } from '../../api/types/pod.ts';

/** Detects the pod features that affect behavior and that this kubelet does not implement. */
const podFeatures: Readonly<Record<string, (pod: Pod) => boolean>> = {
  'hostUsers: false': ({ spec }) => spec.hostUsers === false,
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

const containerFeatures: Readonly<Record<string, (container: Container) => boolean>> = {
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
export function checkUnsupportedFeatures(pod: Pod): string | undefined {
  const containers = allContainers(pod.spec);
  const used = [
    ...Object.keys(podFeatures).filter((name) => podFeatures[name]!(pod)),
    ...Object.keys(containerFeatures).filter((name) => containers.some(containerFeatures[name]!)),
  ];
  return used.length === 0 ? undefined : `this kubelet does not support ${used.join(', ')}`;
}
