/**
 * This directory lists the fields that the API accepts but drydock's components do not implement. The API
 * server warns about them, and the kubelet records events. test/api/support/ checks that every other field of
 * a Pod, Service or PersistentVolumeClaim spec is classed as honoured.
 */

import { isMap } from '../formats/json.ts';

export interface FieldRule {
  /** Field names from the spec down. A list on the path stands for each of its items. */
  readonly path: readonly string[];
  /** Selects the unsupported values. By default, all are unsupported. */
  readonly when?: (value: unknown) => boolean;
  /** What happens instead of what the field requests. */
  readonly message: string;
  /** Set if the kubelet starts no container of the pod. */
  readonly blocksPod?: true;
}

export interface Finding {
  readonly rule: FieldRule;
  /** For example `spec.volumes[2].nfs`. */
  readonly field: string;
}

export function fieldRule(path: string, message: string, when?: FieldRule['when']): FieldRule {
  return { path: path.split('.'), message, ...(when && { when }) };
}

/** Returns the rules for a struct that occurs at each of `paths`. */
export function nestRules(paths: readonly string[], rules: readonly FieldRule[]): readonly FieldRule[] {
  return paths.flatMap((path) =>
    rules.map((rule) => ({ ...rule, path: [...path.split('.'), ...rule.path] })),
  );
}

/** Charts often write `{}` for a setting that they leave unset. */
export function hasFields(value: unknown): boolean {
  return isMap(value) && Object.keys(value).length > 0;
}

/** Returns only the first match of each rule, which bounds the result. `at` is the path of `spec`. */
export function findUnsupported(rules: readonly FieldRule[], spec: unknown, at = 'spec'): readonly Finding[] {
  const findings: Finding[] = [];
  for (const rule of rules) {
    const found = findMatch(rule, spec, 0);
    if (found !== undefined) findings.push({ rule, field: at + found });
  }
  return findings;
}

export function findingText({ field, rule }: Finding): string {
  return `${field}: ${rule.message}`;
}

function findMatch(rule: FieldRule, value: unknown, depth: number): string | undefined {
  if (value === undefined || value === null) return undefined;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const rest = findMatch(rule, value[i], depth);
      if (rest !== undefined) return `[${i}]${rest}`;
    }
    return undefined;
  }
  const name = rule.path[depth];
  if (name === undefined) return rule.when?.(value) === false ? undefined : '';
  const rest = isMap(value) ? findMatch(rule, value[name], depth + 1) : undefined;
  return rest === undefined ? undefined : `.${name}${rest}`;
}
