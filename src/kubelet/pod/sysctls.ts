import { safeSysctls } from '../../api/pod-security/baseline.ts';
import type { PodSpec } from '../../api/types/pod.ts';
import type { PodFailure } from './status.ts';

const safeNames: ReadonlySet<string> = new Set(safeSysctls.map(([name]) => name));

/** Returns the pod's sysctls by dotted name. */
export function sysctlsOf({ securityContext }: PodSpec): Readonly<Record<string, string>> {
  const entries = (securityContext?.sysctls ?? []).map(
    ({ name, value = '' }) => [toDottedName(name), value] as const,
  );
  return Object.fromEntries(entries);
}

/** Returns why the node rejects the pod's sysctls, or undefined if they affect only the pod itself. */
export function checkSysctls(spec: PodSpec): PodFailure | undefined {
  for (const name of Object.keys(sysctlsOf(spec))) {
    const namespace = name.startsWith('net.') ? 'Net' : 'IPC';
    const isShared = (namespace === 'Net' ? spec.hostNetwork : spec.hostIPC) === true;
    if (safeNames.has(name) && !isShared) continue;
    const cause = safeNames.has(name) ? `not allowed with host ${namespace} enabled` : 'not allowlisted';
    return { reason: 'SysctlForbidden', message: `forbidden sysctl: ${JSON.stringify(name)} ${cause}` };
  }
  return undefined;
}

/** If the first separator is a slash, slashes and dots swap roles, as in sysctl.d(5). */
function toDottedName(name: string): string {
  if (/[./]/.exec(name)?.[0] !== '/') return name;
  return name.replaceAll(/[./]/g, (separator) => (separator === '/' ? '.' : '/'));
}
