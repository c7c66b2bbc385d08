import { FieldErrors } from '../field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../json.ts';
import type { JsonMap } from '../json.ts';
import { checkLabelSelector } from '../label-selector.ts';
import { dns1035LabelProblems, dnsSubdomainProblems } from '../names.ts';
import { eachAt } from '../pods/each.ts';
import { isRepeatedAt } from '../repeats.ts';
import { parseUrl } from '../url.ts';
import { ExpressionRules } from './expressions.ts';
import { checkRule, failurePolicies, matchPolicies, withScopes } from './rules.ts';

/** The webhooks of a configuration: what is asked of others about requests. */

const reviewVersions = ['v1', 'v1beta1'];
const harmless = ['None', 'NoneOnDryRun'];
const timeoutMaxSeconds = 30;
const portMax = 65_535;

export function withWebhookDefaults(configuration: JsonMap, defaults: JsonMap): JsonMap {
  const { webhooks } = configuration;
  if (!Array.isArray(webhooks)) return configuration;
  return { ...configuration, webhooks: webhooks.map((hook) => withHookDefaults(mapOf(hook), defaults)) };
}

function withHookDefaults(hook: JsonMap, defaults: JsonMap): JsonMap {
  const client = mapOf(hook['clientConfig']);
  const { service } = client;
  return {
    failurePolicy: 'Fail',
    matchPolicy: 'Equivalent',
    namespaceSelector: {},
    objectSelector: {},
    timeoutSeconds: 10,
    ...defaults,
    ...hook,
    ...(hook['rules'] === undefined ? {} : { rules: withScopes(hook['rules']) }),
    ...(isMap(service) ? { clientConfig: { ...client, service: { port: 443, ...service } } } : {}),
  };
}

/** `checkHook` knows what only one of the two kinds has. */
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
      errors.required(`${path}.sideEffects`, `must specify one of ${harmless.join(', ')}`);
    else checkChoice(effects, `${path}.sideEffects`, harmless, errors);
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

/** `a.example.com`. */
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

function checkClientConfig({ url, service }: JsonMap, path: string, errors: FieldErrors): void {
  if ((url === undefined) === (service === undefined)) {
    errors.required(path, 'exactly one of url or service is required');
  } else if (url === undefined) checkService(mapOf(service), `${path}.service`, errors);
  else checkUrl(textOf(url), `${path}.url`, errors);
}

function checkUrl(text: string, field: string, errors: FieldErrors): void {
  const form = '; desired format: https://host[/path]';
  const [address = '', fragment = ''] = text.split(/#(.*)/s);
  // What has no scheme is read as a path.
  const parsed = parseUrl(address.includes(':') ? address : `/${address}`);
  if (!parsed.ok) {
    const detail = `url must be a valid URL: parse ${JSON.stringify(text)}: ${parsed.error}${form}`;
    return errors.required(field, detail);
  }
  const { scheme, host, query } = parsed.value;
  const user = /^[^/]*\/\/([^/]*)@/.exec(address)?.[1];
  if (scheme !== 'https') errors.invalid(field, `'https' is the only allowed URL scheme${form}`, scheme);
  if (host === '') errors.invalid(field, `host must be specified${form}`, '');
  if (user !== undefined) errors.invalid(field, 'user information is not permitted in the URL', user);
  if (fragment !== '') errors.invalid(field, 'fragments are not permitted in the URL', fragment);
  if (query !== '') errors.invalid(field, 'query parameters are not permitted in the URL', query);
}

function checkService({ name, namespace, path, port }: JsonMap, at: string, errors: FieldErrors): void {
  if (textOf(name) === '') errors.required(`${at}.name`);
  if (textOf(namespace) === '') errors.required(`${at}.namespace`);
  if (Number(port) < 1 || Number(port) > portMax) {
    errors.invalid(`${at}.port`, `port is not valid: must be between 1 and ${portMax}, inclusive`, port);
  }
  const text = textOf(path);
  const field = `${at}.path`;
  if (text === '' || text === '/') return;
  if (text === '//') return errors.invalid(field, 'segment[0] may not be empty', text);
  if (!text.startsWith('/')) errors.invalid(field, "must start with a '/'", text);
  for (const [index, step] of text.slice(1).replace(/\/$/, '').split('/').entries()) {
    if (step === '') errors.invalid(field, `segment[${index}] may not be empty`, text);
    else {
      const problems = dnsSubdomainProblems(step).map((problem) => `segment[${index}]: ${problem}`);
      errors.problems(field, text, problems);
    }
  }
}
