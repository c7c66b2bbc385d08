/** Reads an AdmissionConfiguration. Every unknown key is an error, because it could leave pods unrestricted. */

import { defaultPolicyOf } from '../../api/pod-security/policy.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../../api/validation/names.ts';
import type { AdmissionConfiguration } from '../../apiserver/admission/configuration.ts';
import type { LimitedResource } from '../../apiserver/admission/limited-resources.ts';
import { suggestion } from '../../base/nearest.ts';
import { YamlField } from './yaml-field.ts';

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
export function readAdmissionFile(path: string): AdmissionConfiguration {
  const file = YamlField.read(path);
  if (file.field('kind').text() !== 'AdmissionConfiguration')
    throw file.error(`the file is not an AdmissionConfiguration of ${serverVersion}`);
  checkDocument(file, [serverVersion, 'apiserver.k8s.io/v1alpha1'], ['plugins']);
  const parts = new Map<string, AdmissionConfiguration>();
  for (const plugin of file.field('plugins').items()) {
    plugin.fields(['name', 'path', 'configuration']);
    const name = plugin.field('name').text();
    const read = readers.get(name);
    if (read === undefined) {
      const known = [...readers.keys()];
      throw plugin.error(
        `plugin ${name || 'without a name'} is not configurable, only ${known.join(' and ')} are${suggestion(name, known) || ': remove the entry'}`,
      );
    }
    if (parts.has(name)) throw plugin.error(`plugin ${name} is configured twice: merge the entries`);
    const [inline, other] = [plugin.field('configuration'), plugin.field('path')];
    const hasPath = other.text() !== '';
    if (inline.isSet === hasPath)
      throw plugin.error(`plugin ${name} requires exactly one of configuration and path`);
    const configuration = hasPath ? other.check(() => YamlField.read(other.path())) : inline;
    readChoice(configuration.field('kind'), [`${name}Configuration`]);
    parts.set(name, read(configuration));
  }
  return Object.assign({}, ...parts.values()) as AdmissionConfiguration;
}

function checkDocument(document: YamlField, versions: readonly string[], keys: readonly string[]): void {
  document.fields(['apiVersion', 'kind', ...keys]);
  const version = document.field('apiVersion');
  if (version.isSet) readChoice(version, versions);
}

function readPodSecurity(configuration: YamlField): AdmissionConfiguration {
  const versions = ['v1', 'v1beta1', 'v1alpha1'].map((one) => `pod-security.admission.config.k8s.io/${one}`);
  checkDocument(configuration, versions, ['defaults', 'exemptions']);
  const [defaults, exemptions] = [configuration.field('defaults'), configuration.field('exemptions')];
  const keys = ['enforce', 'audit', 'warn'].flatMap((mode) => [mode, `${mode}-version`]);
  const given = defaults.fields(keys);
  const policy = defaultPolicyOf(Object.fromEntries(given.map((field) => [field.name, field.text()])));
  if (!policy.ok) throw defaults.error(`invalid defaults: ${policy.error}`);
  exemptions.fields(['usernames', 'runtimeClasses', 'namespaces']);
  const exempted = (key: string, check?: NameCheck) => readNames(exemptions.field(key), check);
  return {
    podSecurity: {
      defaults: policy.value,
      ...(defaults.field('enforce').text() === 'privileged' && { allowsPrivileged: true }),
      exemptions: {
        usernames: exempted('usernames'),
        runtimeClasses: exempted('runtimeClasses', dnsSubdomainProblems),
        namespaces: exempted('namespaces', dnsLabelProblems),
      },
    },
  };
}

function readResourceQuota(configuration: YamlField): AdmissionConfiguration {
  checkDocument(configuration, [serverVersion], ['limitedResources']);
  const items = configuration.field('limitedResources').items();
  return { limitedResources: items.map(readLimitedResource) };
}

function readLimitedResource(item: YamlField): LimitedResource {
  item.fields(['apiGroup', 'resource', 'matchContains', 'matchScopes']);
  return {
    apiGroup: item.field('apiGroup').text(),
    resource: readName(item.field('resource'), dnsLabelProblems),
    matchContains: readNames(item.field('matchContains')),
    matchScopes: item.field('matchScopes').items().map(readScope),
  };
}

function readScope(scope: YamlField): LimitedResource['matchScopes'][number] {
  scope.fields(['scopeName', 'operator', 'values']);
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
