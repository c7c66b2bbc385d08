/**
 * Reads an AdmissionConfiguration. What earlier releases ignored, such as an unknown key, causes a warning
 * instead of an error, so that a server still starts after an upgrade.
 */

import { defaultPolicyOf } from '../../api/pod-security/policy.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../../api/validation/names.ts';
import type { AdmissionConfiguration } from '../../apiserver/admission/configuration.ts';
import type { LimitedResource } from '../../apiserver/admission/limited-resources.ts';
import { suggestion } from '../../base/nearest.ts';
import { UserError } from '../../base/user-error.ts';
import { YamlField } from './yaml-field.ts';

type Warn = (warning: string) => void;

const serverVersion = 'apiserver.config.k8s.io/v1';
const classScopes = ['PriorityClass', 'VolumeAttributesClass'];
const otherScopes = [
  'Terminating',
  'NotTerminating',
  'BestEffort',
  'NotBestEffort',
  'CrossNamespacePodAffinity',
];

const readers = new Map([
  ['PodSecurity', readPodSecurity],
  ['ResourceQuota', readResourceQuota],
]);

/** @throws UserError with the file and the line */
export function readAdmissionFile(path: string, warn: Warn): AdmissionConfiguration {
  const file = YamlField.read(path);
  if (file.field('kind').text() !== 'AdmissionConfiguration')
    throw file.error(`the file is not an AdmissionConfiguration of ${serverVersion}`);
  checkDocument(file, [serverVersion, 'apiserver.k8s.io/v1alpha1'], ['plugins'], warn);
  const parts = new Map<string, AdmissionConfiguration>();
  for (const plugin of readOrIgnore(() => file.field('plugins').items(), warn)) {
    knownFields(plugin, ['name', 'path', 'configuration'], warn);
    const name = plugin.field('name').text();
    const read = readers.get(name);
    if (read === undefined) {
      const known = [...readers.keys()];
      throw plugin.error(
        `plugin ${name || 'without a name'} is not configurable, only ${known.join(' and ')} are${suggestion(name, known) || ': remove the entry'}`,
      );
    }
    if (parts.has(name))
      warn(
        `${plugin.location}: plugin ${name} is configured twice, and only the last entry applies: merge them`,
      );
    const [inline, other] = [plugin.field('configuration'), plugin.field('path')];
    const hasPath = other.text() !== '';
    if (!inline.isSet && !hasPath)
      throw plugin.error(`plugin ${name} requires exactly one of configuration and path`);
    if (inline.isSet && hasPath)
      warn(
        `${inline.location}: plugin ${name} has a path, so its configuration is ignored: remove one of them`,
      );
    const configuration = hasPath ? other.check(() => YamlField.read(other.path())) : inline;
    readChoice(configuration.field('kind'), [`${name}Configuration`]);
    parts.set(name, read(configuration, warn));
  }
  return Object.assign({}, ...parts.values()) as AdmissionConfiguration;
}

/** Returns the result of `read`. If that throws a UserError, warns and returns nothing. */
function readOrIgnore<T>(read: () => readonly T[], warn: Warn): readonly T[] {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    warn(`${error.message} (ignored)`);
    return [];
  }
}

/** Returns the fields of a map that have one of `keys`, and warns about each other one. */
function knownFields(map: YamlField, keys: readonly string[], warn: Warn): readonly YamlField[] {
  const fields = readOrIgnore(() => map.fields(), warn);
  for (const { name, location } of fields.filter((field) => !keys.includes(field.name))) {
    const expected = `expected ${keys.join(', ')}${suggestion(name, keys)}`;
    warn(`${location}: unknown key "${name}" in ${map.name} is ignored: ${expected}`);
  }
  return fields.filter(({ name }) => keys.includes(name));
}

function checkDocument(
  document: YamlField,
  versions: readonly string[],
  keys: readonly string[],
  warn: Warn,
): void {
  knownFields(document, ['apiVersion', 'kind', ...keys], warn);
  const version = document.field('apiVersion');
  if (version.isSet) readOrIgnore(() => [readChoice(version, versions)], warn);
}

function readPodSecurity(configuration: YamlField, warn: Warn): AdmissionConfiguration {
  const versions = ['v1', 'v1beta1', 'v1alpha1'].map((one) => `pod-security.admission.config.k8s.io/${one}`);
  checkDocument(configuration, versions, ['defaults', 'exemptions'], warn);
  const [defaults, exemptions] = [configuration.field('defaults'), configuration.field('exemptions')];
  const keys = ['enforce', 'audit', 'warn'].flatMap((mode) => [mode, `${mode}-version`]);
  const given = knownFields(defaults, keys, warn);
  const policy = defaultPolicyOf(Object.fromEntries(given.map((field) => [field.name, field.text()])));
  if (!policy.ok) throw defaults.error(`invalid defaults: ${policy.error}`);
  const lists = knownFields(exemptions, ['usernames', 'runtimeClasses', 'namespaces'], warn);
  const exempted = (key: string, check?: NameCheck): readonly string[] => {
    const items = readOrIgnore(() => lists.find(({ name }) => name === key)?.items() ?? [], warn);
    return normalize(items.flatMap((item) => readOrIgnore(() => [readName(item, check)], warn)));
  };
  return {
    podSecurity: {
      defaults: policy.value,
      exemptions: {
        usernames: exempted('usernames'),
        runtimeClasses: exempted('runtimeClasses', dnsSubdomainProblems),
        namespaces: exempted('namespaces', dnsLabelProblems),
      },
    },
  };
}

function readResourceQuota(configuration: YamlField, warn: Warn): AdmissionConfiguration {
  checkDocument(configuration, [serverVersion], ['limitedResources'], warn);
  const items = configuration.field('limitedResources').items();
  return { limitedResources: items.map((item) => readLimitedResource(item, warn)) };
}

function readLimitedResource(item: YamlField, warn: Warn): LimitedResource {
  knownFields(item, ['apiGroup', 'resource', 'matchContains', 'matchScopes'], warn);
  return {
    apiGroup: item.field('apiGroup').text(),
    resource: readName(item.field('resource'), dnsLabelProblems),
    matchContains: readNames(item.field('matchContains')),
    matchScopes: item
      .field('matchScopes')
      .items()
      .map((scope) => readScope(scope, warn)),
  };
}

function readScope(scope: YamlField, warn: Warn): LimitedResource['matchScopes'][number] {
  knownFields(scope, ['scopeName', 'operator', 'values'], warn);
  const scopeName = readChoice(scope.field('scopeName'), [...classScopes, ...otherScopes]);
  const operators = classScopes.includes(scopeName) ? ['In', 'NotIn', 'Exists', 'DoesNotExist'] : ['Exists'];
  const operator = readChoice(scope.field('operator'), operators);
  const values = readNames(scope.field('values'), dnsSubdomainProblems);
  const hasValues = values.length > 0;
  if (operator.endsWith('In') !== hasValues)
    throw scope.error(`the operator ${operator} ${hasValues ? 'accepts no' : 'requires'} values`);
  return { scopeName, operator, values };
}

function readChoice(field: YamlField, choices: readonly string[]): string {
  if (choices.includes(field.text())) return field.text();
  throw field.error(
    `invalid ${field.name} ${JSON.stringify(field.text())}: expected ${choices.join(' or ')}`,
  );
}

type NameCheck = (name: string) => readonly string[];

/** Sorts the names, so that two files with the same meaning compare as equal. */
function normalize(names: readonly string[]): readonly string[] {
  return [...new Set(names)].toSorted();
}

function readNames(list: YamlField, check?: NameCheck): readonly string[] {
  return normalize(list.items().map((item) => readName(item, check)));
}

function readName(field: YamlField, check?: NameCheck): string {
  const problem = field.text() === '' ? 'must not be empty' : check?.(field.text())[0];
  if (problem === undefined) return field.text();
  throw field.error(`invalid ${field.name} ${JSON.stringify(field.text())}: ${problem}`);
}
