import { dictionary } from '../../base/dictionary.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { withMetadataOf } from '../meta/object-meta.ts';
import { eachAt } from '../pods/each.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

const group = 'flowcontrol.apiserver.k8s.io/v1';
const precedenceMax = 10_000;
const distinguishers = ['ByNamespace', 'ByUser'];
const verbs = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'proxy', 'update', 'watch'];

const everything = {
  resourceRules: [
    { verbs: ['*'], apiGroups: ['*'], resources: ['*'], clusterScope: true, namespaces: ['*'] },
  ],
  nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
};

function allOf(...groups: readonly string[]): readonly JsonMap[] {
  return [{ subjects: groups.map((name) => ({ kind: 'Group', group: { name } })), ...everything }];
}

/** The fixed specs of the two mandatory flow schemas, which ensure that every request matches one. */
const fixedSpecs = dictionary<JsonMap>({
  exempt: {
    priorityLevelConfiguration: { name: 'exempt' },
    matchingPrecedence: 1,
    rules: allOf('system:masters'),
  },
  'catch-all': {
    priorityLevelConfiguration: { name: 'catch-all' },
    matchingPrecedence: precedenceMax,
    distinguisherMethod: { type: 'ByUser' },
    rules: allOf('system:unauthenticated', 'system:authenticated'),
  },
});

/** Flow schemas assign requests to priority levels and divide them into flows. */
export const flowSchemas: Resource = define(group, 'flowschemas', {
  subresources: ['status'],
  prepareForStatusUpdate: withMetadataOf,
  cells(object, nowMillis) {
    const spec = mapOf(object['spec']);
    const conditions = listOf(mapOf(object['status'])['conditions']).map(mapOf);
    return [
      nameOf(object),
      textOf(mapOf(spec['priorityLevelConfiguration'])['name']),
      spec['matchingPrecedence'] ?? 0,
      textOf(mapOf(spec['distinguisherMethod'])['type']) || none,
      ageOf(object, nowMillis),
      textOf(conditions.find(({ type }) => type === 'Dangling')?.['status']) || '?',
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  newStatus: () => ({}),
  defaults(object) {
    const spec = mapOf(object['spec']);
    const matchingPrecedence = Number(spec['matchingPrecedence'] ?? 0) || 1000;
    return withParts(object, { spec: { ...spec, matchingPrecedence } });
  },
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    const name = nameOf(object);
    checkSpec(name, spec, errors);
    const fixed = fixedSpecs[name];
    if (fixed !== undefined && !equalJson(spec, fixed)) {
      const shown = internalForm(spec, `${group}.FlowSchemaSpec`);
      errors.invalid('spec', `spec of '${name}' must equal the fixed value`, shown);
    }
    return errors.list;
  },
  validateStatusUpdate: conditionProblems,
});

/** Checks that each condition has a type and that the types are unique. */
export function conditionProblems(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const types = new Set<unknown>();
  eachAt(mapOf(object['status'])['conditions'], 'status.conditions', ({ type }, path) => {
    if (types.has(type)) errors.duplicate(`${path}.type`, type);
    types.add(type);
    if (textOf(type) === '') errors.required(`${path}.type`);
  });
  return errors.list;
}

function checkSpec(name: string, spec: JsonMap, errors: FieldErrors): void {
  const { matchingPrecedence: precedence, distinguisherMethod, priorityLevelConfiguration } = spec;
  const field = 'spec.matchingPrecedence';
  if (Number(precedence) <= 0) errors.invalid(field, 'must be a positive value', precedence);
  if (Number(precedence) > precedenceMax) {
    errors.invalid(field, `must not be greater than ${precedenceMax}`, precedence);
  }
  if (precedence === 1 && name !== 'exempt') {
    errors.invalid(field, "only the schema named 'exempt' may have matchingPrecedence 1", precedence);
  }
  const method = mapOf(distinguisherMethod)['type'];
  if (isMap(distinguisherMethod) && !distinguishers.includes(textOf(method))) {
    errors.notSupported('spec.distinguisherMethod.type', { Type: method }, distinguishers);
  }
  const level = textOf(mapOf(priorityLevelConfiguration)['name']);
  const levelField = 'spec.priorityLevelConfiguration.name';
  if (level === '') errors.required(levelField, 'must reference a priority level');
  else errors.problems(levelField, level, dnsSubdomainProblems(level));
  eachAt(spec['rules'], 'spec.rules', (rule, path) => checkRule(rule, path, errors));
}

function checkRule(rule: JsonMap, path: string, errors: FieldErrors): void {
  const { subjects, resourceRules, nonResourceRules } = rule;
  if (listOf(subjects).length === 0) {
    errors.required(`${path}.subjects`, 'subjects must contain at least one value');
  }
  eachAt(subjects, `${path}.subjects`, (subject, at) => checkSubject(subject, at, errors));
  if (listOf(resourceRules).length === 0 && listOf(nonResourceRules).length === 0) {
    errors.required(path, 'at least one of resourceRules and nonResourceRules has to be non-empty');
  }
  eachAt(resourceRules, `${path}.resourceRules`, (one, at) => checkResourceRule(one, at, errors));
  eachAt(nonResourceRules, `${path}.nonResourceRules`, (one, at) => checkUrlRule(one, at, errors));
}

/** The field for each kind of subject. */
const subjectFields = dictionary<string>({
  Group: 'group',
  ServiceAccount: 'serviceAccount',
  User: 'user',
});

function checkSubject(subject: JsonMap, path: string, errors: FieldErrors): void {
  const kind = textOf(subject['kind']);
  const field = subjectFields[kind];
  if (field === undefined) {
    return errors.notSupported(`${path}.kind`, kind, Object.keys(subjectFields));
  }
  const value = subject[field];
  if (!isMap(value))
    errors.required(`${path}.${field}`, `${field} is required when subject kind is '${kind}'`);
  else {
    const name = textOf(value['name']);
    if (name === '') errors.required(`${path}.${field}.name`);
    else if (kind === 'ServiceAccount' && name !== '*') {
      errors.problems(`${path}.${field}.name`, name, dnsSubdomainProblems(name));
    }
    if (kind === 'ServiceAccount') {
      const namespace = textOf(value['namespace']);
      const at = `${path}.${field}.namespace`;
      if (namespace === '') errors.required(at, 'must specify namespace for service account');
      else errors.problems(at, namespace, dnsLabelProblems(namespace));
    }
  }
  for (const [other, otherField] of [
    ['ServiceAccount', 'serviceAccount'],
    ['User', 'user'],
    ['Group', 'group'],
  ]) {
    if (other === kind || subject[otherField!] === undefined) continue;
    const detail = `${otherField} is forbidden when subject kind is not '${other}'`;
    errors.forbidden(`${path}.${otherField}`, detail);
  }
}

function checkVerbs(given: unknown, field: string, errors: FieldErrors): void {
  const list = listOf(given).map(textOf);
  if (list.length === 0) errors.required(field, 'verbs must contain at least one value');
  else if (list.includes('*')) checkAlone(list, field, 'verbs', errors);
  else if (!list.every((verb) => verbs.includes(verb))) errors.notSupported(field, list, verbs);
}

function checkAlone(list: readonly string[], field: string, others: string, errors: FieldErrors): void {
  if (list.length > 1 && list.includes('*')) {
    errors.invalid(field, `if '*' is present, must not specify other ${others}`, list);
  }
}

function checkResourceRule(rule: JsonMap, path: string, errors: FieldErrors): void {
  const [groups = [], resources = [], namespaces = []] = ['apiGroups', 'resources', 'namespaces'].map(
    (name) => listOf(rule[name]).map(textOf),
  );
  checkVerbs(rule['verbs'], `${path}.verbs`, errors);
  if (groups.length === 0) {
    errors.required(`${path}.apiGroups`, 'resource rules must supply at least one api group');
  }
  checkAlone(groups, `${path}.apiGroups`, 'api groups', errors);
  if (resources.length === 0) {
    errors.required(`${path}.resources`, 'resource rules must supply at least one resource');
  }
  checkAlone(resources, `${path}.resources`, 'resources', errors);
  const field = `${path}.namespaces`;
  if (namespaces.length === 0 && rule['clusterScope'] !== true) {
    const detail = 'resource rules that are not cluster scoped must supply at least one namespace';
    errors.required(field, detail);
  } else if (namespaces.includes('*')) checkAlone(namespaces, field, 'namespaces', errors);
  else {
    const start = "each member of this list must be '*' or a DNS-1123 label; ";
    for (const [index, namespace] of namespaces.entries()) {
      const problems = dnsLabelProblems(namespace).map((problem) => start + problem);
      errors.problems(`${field}[${index}]`, namespace, problems);
    }
  }
}

function checkUrlRule(rule: JsonMap, path: string, errors: FieldErrors): void {
  checkVerbs(rule['verbs'], `${path}.verbs`, errors);
  const urls = listOf(rule['nonResourceURLs']).map(textOf);
  const field = `${path}.nonResourceURLs`;
  if (urls.length === 0) errors.required(field, 'nonResourceURLs must contain at least one value');
  else if (urls.includes('*')) checkAlone(urls, field, 'non-resource URLs', errors);
  else {
    for (const [index, url] of urls.entries()) {
      const problem = urlProblem(url);
      if (problem !== undefined) errors.invalid(`${field}[${index}]`, problem, url);
    }
  }
}

function urlProblem(url: string): string | undefined {
  if (url === '') return 'must not be empty';
  if (url === '/') return undefined;
  if (!url.startsWith('/')) return 'must start with slash';
  if (url.includes(' ')) return 'must not contain white-space';
  if (url.includes('//')) return 'must not contain double slash';
  return /^[^*]*(?:\/\*)?$/.test(url) ? undefined : 'wildcard can only do suffix matching';
}
