import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** A pod, or the template of one. */
export interface JudgedPod {
  readonly annotations: JsonMap;
  readonly spec: JsonMap;
}

export interface Violation {
  readonly reason: string;
  readonly detail: string;
}

/** `baseline` keeps pods from known ways out, `restricted` asks for what is good practice on top. */
export interface SecurityCheck {
  /** Minor version of Kubernetes from which on it counts. */
  readonly since: number;
  /** Not asked in `restricted`: a stricter check is there. */
  readonly isBaselineOnly?: boolean;
  /** undefined: all is well. `minor`: the version whose policy is applied. */
  judge(pod: JudgedPod, minor: number, isRestricted: boolean): Violation | undefined;
}

/** Init containers first, as they start. */
export function containersOf({ spec }: JudgedPod): readonly JsonMap[] {
  return [
    ...listOf(spec['initContainers']),
    ...listOf(spec['containers']),
    ...listOf(spec['ephemeralContainers']),
  ].map(mapOf);
}

/** A field of the security context of a container or a pod's spec. */
export function securityOf(holder: JsonMap, field: string): unknown {
  return mapOf(holder['securityContext'])[field];
}

/** `containers "a", "b"`. */
export function named(what: string, names: readonly string[]): string {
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

/** `pod and containers "a", "b"`: who breaks a rule. */
export function settersText(isPod: boolean, containers: readonly JsonMap[]): string {
  const parts = [
    ...(isPod ? ['pod'] : []),
    ...(containers.length > 0 ? [named('container', namesOf(containers))] : []),
  ];
  return parts.join(' and ');
}

export function sortedSet(texts: Iterable<string>): readonly string[] {
  return [...new Set(texts)].toSorted();
}
