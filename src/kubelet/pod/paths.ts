/**
 * Checks for values from the API that become paths or host names on the node. The API server validates them
 * too, but the kubelet runs as root and must not depend on that.
 */

import { allContainers } from '../../api/pods/all-containers.ts';
import type { Pod } from '../../api/types/pod.ts';
import { fnv1a64 } from '../../base/hash.ts';
import type { PodFailure } from './status.ts';

/** One path segment that is not `.` or `..`, cannot be taken for an option, and needs no quoting. */
const safeName = /^\w[\w.-]*$/;
/** Has no dot, so that it cannot collide with the kubelet's own files in a pod's directory. */
const safeLabel = /^\w[\w-]*$/;

/** Returns why the node rejects one of the pod's names, or undefined if all are safe to use. */
export function checkPodNames({ metadata, spec }: Pod): PodFailure | undefined {
  const volumes = (spec.volumes ?? []) as readonly { readonly name: string }[];
  const names: readonly (readonly [field: string, value: string | undefined, pattern: RegExp])[] = [
    ['metadata.uid', metadata.uid, safeName],
    ['metadata.name', metadata.name, safeName],
    ['metadata.namespace', metadata.namespace, safeName],
    ['spec.hostname', spec.hostname || undefined, safeName],
    ['spec.hostnameOverride', spec.hostnameOverride, safeName],
    ['spec.subdomain', spec.subdomain || undefined, safeName],
    ...allContainers(spec).map(({ name }) => ['container name', name, safeLabel] as const),
    ...volumes.map(({ name }) => ['volume name', name, safeLabel] as const),
  ];
  const invalid = names.find(([, value, pattern]) => value !== undefined && !pattern.test(value));
  if (invalid === undefined) return undefined;
  const [field, value, pattern] = invalid;
  const message = `invalid ${field} ${JSON.stringify(value)}: expected a match of ${pattern.source}`;
  return { reason: 'UnexpectedAdmissionError', message };
}

/**
 * Returns the UID as a path segment. A pod with an unsafe UID never runs, but the kubelet still cleans up
 * after it.
 */
export function uidSegmentOf({ metadata: { uid } }: Pod): string {
  return safeName.test(uid) ? uid : `invalid-${fnv1a64(uid).toString(16)}`;
}

/** Returns why `path` may leave the directory that it is relative to, or undefined if it cannot. */
export function checkRelativePath(path: string): string | undefined {
  if (path.startsWith('/')) return 'must not be an absolute path';
  if (path.split('/').includes('..')) return "must not contain '..'";
  if (path.includes('\0')) return 'must not contain a NUL character';
  return undefined;
}
