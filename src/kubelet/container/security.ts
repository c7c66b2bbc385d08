import { appArmorPrefix } from '../../api/pods/annotations.ts';
import { parseAppArmorAnnotation } from '../../api/pods/app-armor.ts';
import type { Container, Pod, SecurityContext } from '../../api/types/pod.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import type { ContainerSecurity } from '../runtime/runtime.ts';

/**
 * Merges the container's securityContext over the pod's. An error is the message for
 * CreateContainerConfigError.
 */
export function containerSecurityOf(pod: Pod, container: Container): Result<ContainerSecurity, string> {
  const { spec, metadata } = pod;
  const { name, securityContext = {} } = container;
  const podContext = spec.securityContext ?? {};
  const user = securityContext.runAsUser ?? podContext.runAsUser;
  const group = securityContext.runAsGroup ?? podContext.runAsGroup;
  const mustNotBeRoot = securityContext.runAsNonRoot ?? podContext.runAsNonRoot ?? false;
  const { supplementalGroups = [], fsGroup } = podContext;
  if (mustNotBeRoot && user === 0) {
    const location = `pod: "${metadata.name}_${metadata.namespace ?? ''}(${metadata.uid})", container: ${name}`;
    return err(`container's runAsUser breaks non-root policy (${location})`);
  }
  const groups = [...supplementalGroups, ...(fsGroup === undefined ? [] : [fsGroup])];
  const { add = [], drop = [] } = securityContext.capabilities ?? {};
  const seccomp = securityContext.seccompProfile ?? podContext.seccompProfile;
  const { type: appArmorType = 'RuntimeDefault', ...appArmorProfile } =
    appArmorProfileOf(pod, container) ?? {};
  const seLinuxOptions = securityContext.seLinuxOptions ?? podContext.seLinuxOptions;
  return ok({
    ...(securityContext.privileged === true && { privileged: true }),
    ...(user !== undefined && { user }),
    ...(group !== undefined && { group }),
    ...(groups.length > 0 && { supplementalGroups: groups }),
    ...(securityContext.readOnlyRootFilesystem === true && { readOnlyRoot: true }),
    ...(securityContext.allowPrivilegeEscalation === false && { noNewPrivileges: true }),
    ...(add.length > 0 && { addCapabilities: add.map(capabilityName) }),
    ...(drop.length > 0 && { dropCapabilities: drop.map(capabilityName) }),
    ...(mustNotBeRoot && { mustNotBeRoot }),
    ...(podContext.supplementalGroupsPolicy === 'Strict' && { hasStrictGroups: true }),
    ...(securityContext.procMount === 'Unmasked' && spec.hostUsers === false && { hasUnmaskedProc: true }),
    ...(appArmorType !== 'RuntimeDefault' && { appArmorProfile }),
    ...(seLinuxOptions !== undefined && { seLinuxOptions }),
    ...(seccomp !== undefined &&
      seccomp.type !== 'Unconfined' && {
        seccompProfile:
          seccomp.type === 'Localhost' ? `Localhost/${seccomp.localhostProfile ?? ''}` : seccomp.type,
      }),
  });
}

/** Returns the profile in the container's field, in its deprecated annotation, or in the pod's field, in that order. */
export function appArmorProfileOf(
  { metadata, spec }: Pod,
  { name, securityContext }: Container,
): SecurityContext['appArmorProfile'] {
  if (securityContext?.appArmorProfile !== undefined) return securityContext.appArmorProfile;
  const annotation = metadata.annotations?.[appArmorPrefix + name] ?? '';
  if (annotation === '') return spec.securityContext?.appArmorProfile;
  return parseAppArmorAnnotation(annotation) ?? { type: 'RuntimeDefault' };
}

function capabilityName(name: string): string {
  return name.toUpperCase().replace(/^CAP_/, '');
}
