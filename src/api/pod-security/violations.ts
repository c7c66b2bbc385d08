import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** A pod or a pod template. */
export interface CheckedPod {
  readonly annotations: JsonMap;
  readonly spec: JsonMap;
}

export interface Violation {
  readonly reason: string;
  readonly detail: string;
}

/**
 * One Pod Security check. Baseline checks prevent known privilege escalations, and restricted checks add
 * hardening best practices.
 */
export interface SecurityCheck {
  /** The Kubernetes minor version that introduced the check. */
  readonly since: number;
  /** Skipped at the restricted level, which has a stricter version of the check. */
  readonly isBaselineOnly?: boolean;
  /** Returns the violation, or undefined if the pod passes. `minor` is the version of the policy to apply. */
  check(pod: CheckedPod, minor: number, isRestricted: boolean): Violation | undefined;
}

/** Returns all containers of a pod, with init containers first. */
export function containersOf({ spec }: CheckedPod): readonly JsonMap[] {
  return [
    ...listOf(spec['initContainers']),
    ...listOf(spec['containers']),
    ...listOf(spec['ephemeralContainers']),
  ].map(mapOf);
}

/** Returns a field of the security context of a container or pod spec. */
export function securityOf(holder: JsonMap, field: string): unknown {
  return mapOf(holder['securityContext'])[field];
}

/** Formats a noun with its names, for example as `containers "a", "b"`. */
export function formatNames(what: string, names: readonly string[]): string {
  return `${plural(what, names.length)} ${quoted(names)}`;
}

export function namesOf(holders: readonly JsonMap[]): readonly string[] {
  return holders.map((holder) => textOf(holder['name']));
}

export function quoted(texts: readonly string[]): string {
  return texts.map((text) => JSON.stringify(text)).join(', ');
}

export function plural(word: string, count: number): string {
  return count === 1 ? word : `${word}s`;
}

/** Names the parts of a pod that violate a check, for example `pod and containers "a", "b"`. */
export function settersText(isPod: boolean, containers: readonly JsonMap[]): string {
  const parts = [
    ...(isPod ? ['pod'] : []),
    ...(containers.length > 0 ? [formatNames('container', namesOf(containers))] : []),
  ];
  return parts.join(' and ');
}

export function sortedSet(texts: Iterable<string>): readonly string[] {
  return [...new Set(texts)].toSorted();
}

/** Returns the parts of a pod, or of a pod template, that the checks read. */
export function podToCheck(pod: JsonMap): CheckedPod {
  return { annotations: mapOf(mapOf(pod['metadata'])['annotations']), spec: mapOf(pod['spec']) };
}
