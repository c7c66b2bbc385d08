import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import type { FieldError } from '../validation/field-error.ts';
import { textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { baselineChecks } from './baseline.ts';
import { restrictedChecks } from './restricted.ts';
import type { CheckedPod, Violation } from './violations.ts';

/** The levels of the Kubernetes Pod Security Standards, from least to most restrictive. */
const levels = ['privileged', 'baseline', 'restricted'] as const;
export type Level = (typeof levels)[number];

/** A level as defined by one Kubernetes version. */
export interface Standard {
  readonly level: Level;
  /** `latest`, or a version such as `v1.25`. */
  readonly version: string;
}

export type Mode = 'enforce' | 'audit' | 'warn';
export type Policy = Readonly<Record<Mode, Standard>>;

const modes: readonly Mode[] = ['enforce', 'audit', 'warn'];
const prefix = 'pod-security.kubernetes.io/';
export const enforceLabel = `${prefix}enforce`;
export const privilegedLabels = { [enforceLabel]: 'privileged' };

/** Returns the violations of a standard by a pod. */
export function violationsOf({ level, version }: Standard, pod: CheckedPod): readonly Violation[] {
  if (level === 'privileged') return [];
  const minor = version === 'latest' ? Number.POSITIVE_INFINITY : Number(version.slice('v1.'.length));
  const isRestricted = level === 'restricted';
  return [...baselineChecks, ...(isRestricted ? restrictedChecks : [])]
    .filter(({ since, isBaselineOnly }) => since <= minor && !(isRestricted && isBaselineOnly === true))
    .flatMap((check) => check.check(pod, minor, isRestricted) ?? []);
}

/** Formats violations, for example as `privileged (container "c" must not …), hostPort (…)`. */
export function violationsText(violations: readonly Violation[]): string {
  return violations
    .map(({ reason, detail }) => (detail === '' ? reason : `${reason} (${detail})`))
    .join(', ');
}

/** Formats a standard, for example as `restricted:latest`. */
export function standardText({ level, version }: Standard): string {
  return `${level}:${version}`;
}

export function isStricter(a: Level, b: Level): boolean {
  return levels.indexOf(a) > levels.indexOf(b);
}

const privileged: Standard = { level: 'privileged', version: 'latest' };
/** The default policy, which allows everything. */
export const privilegedPolicy: Policy = { enforce: privileged, audit: privileged, warn: privileged };

/**
 * Returns the policy that a namespace's labels specify, with `defaults` for missing labels. An invalid level
 * is treated as restricted for `enforce`, and as privileged for the other modes.
 */
export function policyOf(labels: JsonMap, defaults: Policy = privilegedPolicy): Policy {
  const of = (mode: Mode): Standard => {
    const [level, version] = [labels[prefix + mode], labels[`${prefix}${mode}-version`]];
    const fallback = mode === 'enforce' ? 'restricted' : 'privileged';
    return {
      level: level === undefined ? defaults[mode].level : (levelOf(level) ?? fallback),
      version: version === undefined ? defaults[mode].version : versionOf(version),
    };
  };
  const policy = { enforce: of('enforce'), audit: of('audit'), warn: of('warn') };
  const { enforce, warn } = policy;
  // Without a warn label, warn at the enforced level, so that users learn when a controller's pods would be
  // rejected.
  const warns = labels[`${prefix}warn`] !== undefined || levelOf(labels[`${prefix}enforce`]) === undefined;
  if (warns || !isStricter(enforce.level, warn.level)) return policy;
  const { version } = labels[`${prefix}warn-version`] === undefined ? enforce : warn;
  return { ...policy, warn: { level: enforce.level, version } };
}

/** Parses the `defaults` of a PodSecurityConfiguration, which apply to namespaces without labels. */
export function defaultPolicyOf(defaults: JsonMap): Result<Policy, string> {
  const labels = Object.fromEntries(Object.entries(defaults).map(([name, value]) => [prefix + name, value]));
  const [problem] = policyProblems(labels);
  if (problem !== undefined)
    return err(`${problem.field.slice(`metadata.labels[${prefix}`.length, -1)} ${problem.detail}`);
  const of = (mode: Mode): Standard => ({
    level: levelOf(defaults[mode]) ?? 'privileged',
    version: versionOf(defaults[`${mode}-version`]),
  });
  return ok({ enforce: of('enforce'), audit: of('audit'), warn: of('warn') });
}

/**
 * Formats the modes that the labels set above `privileged`: `enforce=baseline:latest, warn=…`. Returns '' if
 * there are none.
 */
export function requestedPolicyText(labels: JsonMap): string {
  const policy = policyOf(labels);
  return modes
    .filter((mode) => labels[prefix + mode] !== undefined && policy[mode].level !== 'privileged')
    .map((mode) => `${mode}=${standardText(policy[mode])}`)
    .join(', ');
}

export function policyProblems(labels: JsonMap): readonly FieldError[] {
  return modes.flatMap((mode) => {
    const errors: FieldError[] = [];
    const [level, version] = [`${prefix}${mode}`, `${prefix}${mode}-version`];
    if (labels[level] !== undefined && levelOf(labels[level]) === undefined) {
      errors.push(labelError(level, labels, `must be one of ${levels.join(', ')}`));
    }
    const problem = versionProblem(textOf(labels[version]));
    if (problem !== undefined) errors.push(labelError(version, labels, problem));
    return errors;
  });
}

function labelError(label: string, labels: JsonMap, detail: string): FieldError {
  return { type: 'Invalid', field: `metadata.labels[${label}]`, value: labels[label], detail };
}

function levelOf(text: unknown): Level | undefined {
  return levels.find((level) => level === text);
}

function versionOf(value: unknown): string {
  const text = textOf(value);
  return versionProblem(text) === undefined ? text || 'latest' : 'latest';
}

function versionProblem(text: string): string | undefined {
  return /^$|^latest$|^v1\.(0|[1-9]\d*)$/.test(text) ? undefined : 'must be "latest" or "v1.x"';
}
