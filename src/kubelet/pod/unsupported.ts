import { allContainers } from '../../api/pods/all-containers.ts';
import type { Container, Pod } from '../../api/types/core.ts';

/** Parts of a pod that change what it does, and that this kubelet cannot give it. */
const asksOfPod: Readonly<Record<string, (pod: Pod) => boolean>> = {
  shareProcessNamespace: ({ spec }) => spec.shareProcessNamespace === true,
  'hostUsers: false': ({ spec }) => spec.hostUsers === false,
  runtimeClassName: ({ spec }) => spec.runtimeClassName !== undefined,
  'securityContext.appArmorProfile': ({ spec }) => namesAppArmorProfile(spec.securityContext),
  resourceClaims: ({ spec }) =>
    ((spec as { resourceClaims?: readonly unknown[] }).resourceClaims ?? []).length > 0,
};

/** The default one is what the host's runtime gives, which may be none. */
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
 * Names what the pod asks for and would not get, or undefined. Running it without would be a lie, so such a
 * pod waits with CreateContainerConfigError. (What kinds of volumes there are volumes/registry.ts says.)
 */
export function unsupportedBy(pod: Pod): string | undefined {
  const containers = allContainers(pod.spec);
  const asked = [
    ...Object.keys(asksOfPod).filter((name) => asksOfPod[name]!(pod)),
    ...Object.keys(asksOfContainer).filter((name) => containers.some(asksOfContainer[name]!)),
  ];
  return asked.length === 0 ? undefined : `this kubelet does not support ${asked.join(', ')}`;
}
