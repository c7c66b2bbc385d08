import { withCondition } from '../meta/conditions.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dns1035LabelProblems, dnsSubdomainProblems, pathSegmentProblems } from '../validation/names.ts';
import { withMetadataOf } from '../meta/object-meta.ts';
import type { Resource } from '../meta/resource.ts';
import { formatTime } from '../formats/time.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, textAt } from './define.ts';

/** An APIService assigns a group version to this server, or to a Service that requests are proxied to. */
export const apiServices: Resource = define('apiregistration.k8s.io/v1', 'apiservices', {
  subresources: ['status'],
  prepareForStatusUpdate: withMetadataOf,
  nameProblems: pathSegmentProblems,
  plainFinalizers: true,
  allowUnconditionalUpdate: false,
  defaults(object) {
    const { service, ...spec } = mapOf(object['spec']);
    if (service === undefined || service === null) return object;
    return { ...object, spec: { ...spec, service: { port: 443, ...mapOf(service) } } };
  },
  newStatus: (object, { nowMillis }) =>
    isLocal(object) ? withCondition({}, alwaysAvailable, formatTime(nowMillis)) : {},
  cells(object, nowMillis) {
    const [namespace, name] = [textAt(object, 'spec.service.namespace'), textAt(object, 'spec.service.name')];
    return [
      nameOf(object),
      isLocal(object) ? 'Local' : `${namespace}/${name}`,
      availability(object),
      ageOf(object, nowMillis),
    ];
  },
  validate(object) {
    const errors = new FieldErrors();
    checkSpec(object, errors);
    return errors.list;
  },
  validateStatusUpdate(object) {
    const errors = new FieldErrors();
    const statuses = ['True', 'False', 'Unknown'];
    for (const [index, condition] of listOf(mapOf(object['status'])['conditions']).map(mapOf).entries()) {
      const status = textOf(condition['status']);
      if (!statuses.includes(status))
        errors.notSupported(`status.conditions[${index}].status`, status, statuses);
    }
    return errors.list;
  },
});

const alwaysAvailable = {
  type: 'Available',
  status: 'True',
  reason: 'Local',
  message: 'Local APIServices are always available',
} as const;

/** Reports whether this server serves the group version itself. */
export function isLocal(object: JsonMap): boolean {
  return mapOf(object['spec'])['service'] === undefined;
}

function availability(object: JsonMap): string {
  const conditions = listOf(mapOf(object['status'])['conditions']).map(mapOf);
  const condition = conditions.find(({ type }) => type === 'Available');
  if (condition === undefined) return 'Unknown';
  const [status, reason] = [textOf(condition['status']), textOf(condition['reason'])];
  return status === 'True' || reason === '' ? status : `${status} (${reason})`;
}

function checkSpec(object: JsonMap, errors: FieldErrors): void {
  const spec = mapOf(object['spec']);
  const [group, version] = [textOf(spec['group']), textOf(spec['version'])];
  const expectedName = `${version}.${group}`;
  const checkName = (field: string): void => {
    const name = textAt(object, field);
    if (name !== expectedName && pathSegmentProblems(name).length === 0)
      errors.invalid(field, `must be \`spec.version+"."+spec.group\`: ${JSON.stringify(expectedName)}`, name);
  };
  checkName('metadata.name');
  if (textAt(object, 'metadata.generateName') !== '')
    errors.ratcheted(() => checkName('metadata.generateName'));
  if (group !== '') errors.problems('spec.group', group, dnsSubdomainProblems(group));
  else if (version !== 'v1') {
    errors.required('spec.group', 'only v1 may have an empty group and it better be legacy kube');
  }
  errors.problems('spec.version', version, dns1035LabelProblems(version));
  for (const [field, max] of [
    ['groupPriorityMinimum', 20_000],
    ['versionPriority', 1000],
  ] as const) {
    const priority = Number(spec[field] ?? 0);
    if (priority <= 0 || priority > max) {
      errors.invalid(`spec.${field}`, `must be positive and less than ${max}`, priority);
    }
  }
  if (isLocal(object)) checkLocal(spec, errors);
  else checkRemote(spec, errors);
}

/** A local APIService may not have connection settings. */
function checkLocal({ caBundle, insecureSkipTLSVerify }: JsonMap, errors: FieldErrors): void {
  if (textOf(caBundle) !== '') {
    const length = Math.floor((textOf(caBundle).replace(/={1,2}$/, '').length * 3) / 4);
    errors.invalid('spec.caBundle', 'local APIServices may not have a caBundle', `${length} bytes`);
  }
  if (insecureSkipTLSVerify === true) {
    errors.invalid(
      'spec.insecureSkipTLSVerify',
      'local APIServices may not have insecureSkipTLSVerify',
      insecureSkipTLSVerify,
    );
  }
}

function checkRemote({ service, caBundle, insecureSkipTLSVerify }: JsonMap, errors: FieldErrors): void {
  const { namespace, name, port } = mapOf(service);
  if (textOf(namespace) === '') errors.required('spec.service.namespace');
  if (textOf(name) === '') errors.required('spec.service.name');
  if (typeof port !== 'number' || port < 1 || port > 65_535) {
    const detail = 'port is not valid: must be between 1 and 65535, inclusive';
    errors.invalid('spec.service.port', detail, port);
  }
  if (insecureSkipTLSVerify === true && textOf(caBundle) !== '') {
    errors.invalid(
      'spec.insecureSkipTLSVerify',
      'may not be true if caBundle is present',
      insecureSkipTLSVerify,
    );
  }
}
