import { checkClientConfig, withServicePort } from './client-config.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { dns1035LabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import { ExpressionRules } from './expressions.ts';
import { checkRule, failurePolicies, matchPolicies, withScopes } from './rules.ts';

/** Defaults and validates the webhooks of a validating or mutating webhook configuration. */

const reviewVersions = ['v1', 'v1beta1'];
const sideEffectClasses = ['None', 'NoneOnDryRun'];
const timeoutMaxSeconds = 30;

export function withWebhookDefaults(configuration: JsonMap, defaults: JsonMap): JsonMap {
  const { webhooks } = configuration;
  if (!Array.isArray(webhooks)) return configuration;
  return { ...configuration, webhooks: webhooks.map((hook) => withHookDefaults(mapOf(hook), defaults)) };
}

function withHookDefaults(hook: JsonMap, defaults: JsonMap): JsonMap {
  return {
    failurePolicy: 'Fail',
    matchPolicy: 'Equivalent',
    namespaceSelector: {},
    objectSelector: {},
    timeoutSeconds: 10,
    ...defaults,
    ...withServicePort(hook),
    ...(hook['rules'] === undefined ? {} : { rules: withScopes(hook['rules']) }),
  };
}

/** Validates the webhooks. `checkHook` validates the fields that are specific to one of the two kinds. */
export function webhookProblems(
  configuration: JsonMap,
  checkHook: (hook: JsonMap, path: string, errors: FieldErrors) => void = () => undefined,
): FieldErrors {
  const errors = new FieldErrors();
  const names = new Set<string>();
  eachAt(configuration['webhooks'], 'webhooks', (hook, path) => {
    checkQualifiedName(textOf(hook['name']), `${path}.name`, errors);
    eachAt(hook['rules'], `${path}.rules`, (rule, field) => checkRule(rule, field, errors));
    checkChoice(hook['failurePolicy'], `${path}.failurePolicy`, failurePolicies, errors);
    checkChoice(hook['matchPolicy'], `${path}.matchPolicy`, matchPolicies, errors);
    const effects = hook['sideEffects'];
    if (typeof effects !== 'string')
      errors.required(`${path}.sideEffects`, `must specify one of ${sideEffectClasses.join(', ')}`);
    else checkChoice(effects, `${path}.sideEffects`, sideEffectClasses, errors);
    const seconds = Number(hook['timeoutSeconds']);
    if (seconds < 1 || seconds > timeoutMaxSeconds) {
      const detail = `the timeout value must be between 1 and ${timeoutMaxSeconds} seconds`;
      errors.invalid(`${path}.timeoutSeconds`, detail, seconds);
    }
    checkLabelSelector(hook['namespaceSelector'], `${path}.namespaceSelector`, errors);
    checkLabelSelector(hook['objectSelector'], `${path}.objectSelector`, errors);
    checkHook(hook, path, errors);
    checkClientConfig(mapOf(hook['clientConfig']), `${path}.clientConfig`, errors);
    new ExpressionRules(false, errors).checkConditions(hook['matchConditions'], `${path}.matchConditions`);
    checkReviewVersions(hook['admissionReviewVersions'], `${path}.admissionReviewVersions`, errors);
    const name = textOf(hook['name']);
    if (name !== '' && names.has(name)) errors.duplicate(`${path}.name`, name);
    names.add(name);
  });
  return errors;
}

export function checkChoice(
  value: unknown,
  field: string,
  choices: readonly string[],
  errors: FieldErrors,
): void {
  if (value !== undefined && !choices.includes(textOf(value))) errors.notSupported(field, value, choices);
}

/** Checks that `name` is a domain with at least three labels, such as `a.example.com`. */
function checkQualifiedName(name: string, field: string, errors: FieldErrors): void {
  if (name === '') return errors.required(field);
  const problems = dnsSubdomainProblems(name);
  if (problems.length > 0) errors.invalid(field, problems.join(','), name);
  else if (name.split('.').length < 3) {
    errors.invalid(field, 'should be a domain with at least three segments separated by dots', name);
  }
}

function checkReviewVersions(versions: unknown, field: string, errors: FieldErrors): void {
  const given = listOf(versions).map(textOf);
  const known = reviewVersions.join(', ');
  if (given.length === 0) return errors.required(field, `must specify one of ${known}`);
  for (const [index, version] of given.entries()) {
    if (isRepeatedAt(given, index)) errors.invalid(`${field}[${index}]`, 'duplicate version', version);
    else errors.problems(`${field}[${index}]`, version, dns1035LabelProblems(version));
  }
  if (!given.some((version) => reviewVersions.includes(version)))
    errors.invalid(field, `must include at least one of ${known}`, given);
}
