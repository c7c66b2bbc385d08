import type { FieldErrors } from '../validation/field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { checkTemplate } from '../pods/template.ts';
import { internalForm } from '../schema/internal-form.ts';
import { checkFailurePolicy } from './failure-policy.ts';
import { checkSuccessPolicy } from './success-policy.ts';

/** Validates the spec of a Job or of a CronJob's template (batch's `validateJobSpec`). */

const counts = [
  'parallelism',
  'completions',
  'activeDeadlineSeconds',
  'backoffLimit',
  'ttlSecondsAfterFinished',
  'backoffLimitPerIndex',
  'maxFailedIndexes',
];

/** Above this number of completions, Jobs with `backoffLimitPerIndex` have lower limits. */
const manyCompletions = 100_000;
const maxParallelism = 100_000;
const maxFailures = 100_000;
const maxWhenMany = 10_000;

export function checkJobSpec(spec: JsonMap, path: string, errors: FieldErrors): void {
  for (const field of counts) errors.notNegative(`${path}.${field}`, spec[field]);
  if (spec['maxFailedIndexes'] !== undefined && spec['backoffLimitPerIndex'] === undefined)
    errors.required(`${path}.backoffLimitPerIndex`, 'when maxFailedIndexes is specified');
  if (spec['managedBy'] !== undefined) checkManager(textOf(spec['managedBy']), `${path}.managedBy`, errors);
  const { completionMode = 'NonIndexed' } = spec;
  if (completionMode === 'Indexed') checkIndexed(spec, path, errors);
  else if (completionMode === 'NonIndexed') checkNotIndexed(spec, path, errors);
  else errors.notSupported(`${path}.completionMode`, completionMode, ['NonIndexed', 'Indexed']);
  checkPolicies(spec, path, errors);
  const template = mapOf(spec['template']);
  checkTemplate(template, `${path}.template`, errors);
  checkRestartPolicy(
    spec,
    mapOf(template['spec'])['restartPolicy'],
    `${path}.template.spec.restartPolicy`,
    errors,
  );
}

function checkIndexed(spec: JsonMap, path: string, errors: FieldErrors): void {
  const completions = spec['completions'];
  const parallelism = Number(spec['parallelism'] ?? 0);
  const failures = Number(spec['maxFailedIndexes'] ?? 0);
  const atMost = (field: string, value: number, limit: number, detail: string): void => {
    if (value > limit) errors.invalid(`${path}.${field}`, `must be less than or equal to ${detail}`, value);
  };
  if (completions === undefined) errors.required(`${path}.completions`, 'when completion mode is Indexed');
  atMost('parallelism', parallelism, maxParallelism, `${maxParallelism} when completion mode is Indexed`);
  if (completions !== undefined) atMost('maxFailedIndexes', failures, Number(completions), 'completions');
  atMost('maxFailedIndexes', failures, maxFailures, String(maxFailures));
  if (Number(completions ?? 0) <= manyCompletions || spec['backoffLimitPerIndex'] === undefined) return;
  if (spec['maxFailedIndexes'] === undefined) {
    const detail = `must be specified when completions is above ${manyCompletions}`;
    errors.required(`${path}.maxFailedIndexes`, detail);
  }
  const detail = `${maxWhenMany} when completions are above ${manyCompletions} and used with backoff limit per index`;
  atMost('parallelism', parallelism, maxWhenMany, detail);
  atMost('maxFailedIndexes', failures, maxWhenMany, detail);
}

function checkNotIndexed(spec: JsonMap, path: string, errors: FieldErrors): void {
  for (const field of ['backoffLimitPerIndex', 'maxFailedIndexes']) {
    const value = spec[field];
    if (value !== undefined) errors.invalid(`${path}.${field}`, 'requires indexed completion mode', value);
  }
}

function checkPolicies(spec: JsonMap, path: string, errors: FieldErrors): void {
  const { podFailurePolicy, successPolicy, podReplacementPolicy } = spec;
  if (podFailurePolicy !== undefined) checkFailurePolicy(spec, `${path}.podFailurePolicy`, errors);
  if (successPolicy !== undefined && spec['completionMode'] === 'Indexed')
    checkSuccessPolicy(spec, `${path}.successPolicy`, errors);
  else if (successPolicy !== undefined) {
    const shown = internalForm(successPolicy, 'batch/v1.SuccessPolicy');
    errors.invalid(`${path}.successPolicy`, 'requires indexed completion mode', shown);
  }
  const supported = podFailurePolicy === undefined ? ['Failed', 'TerminatingOrFailed'] : ['Failed'];
  if (podReplacementPolicy !== undefined && !supported.includes(podReplacementPolicy as string))
    errors.notSupported(`${path}.podReplacementPolicy`, podReplacementPolicy, supported);
}

/** The pods of a Job must terminate, so their restart policy cannot be Always. */
function checkRestartPolicy(spec: JsonMap, policy: unknown, path: string, errors: FieldErrors): void {
  if (policy === undefined || policy === 'Always')
    errors.required(path, 'valid values: "OnFailure", "Never"');
  else if (policy !== 'OnFailure' && policy !== 'Never')
    errors.notSupported(path, policy, ['OnFailure', 'Never']);
  else if (policy !== 'Never' && spec['podFailurePolicy'] !== undefined)
    errors.invalid(path, 'only "Never" is supported when podFailurePolicy is specified', policy);
}

const managerMaxLength = 63;
const urlPath = /^[A-Za-z0-9/\-._~%!$&'()*+,;=:]+$/;

/** Validates `managedBy`, a domain-prefixed path such as `example.com/name`. */
function checkManager(manager: string, path: string, errors: FieldErrors): void {
  const [, host = '', rest = ''] = /^([^/]+)\/(.+)$/s.exec(manager) ?? [];
  if (manager === '') errors.required(path);
  else if (rest === '')
    errors.invalid(path, 'must be a domain-prefixed path (such as "acme.io/foo")', manager);
  else {
    errors.problems(path, host, dnsSubdomainProblems(host));
    if (!urlPath.test(rest)) {
      const detail = `Invalid path (regex used for validation is '${urlPath.source.slice(1, -1)}')`;
      errors.invalid(path, detail, rest);
    }
  }
  if (manager.length > managerMaxLength) errors.tooLong(path, managerMaxLength);
}
