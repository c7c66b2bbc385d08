import { FieldErrors } from '../validation/field-errors.ts';
import { legacyCidrProblems } from '../formats/ip.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, labelValueProblems, qualifiedNameProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import type { Resource } from '../meta/resource.ts';
import { amountsOf, checkResourceAmount } from '../validation/resource-names.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

const roleLabelPrefix = 'node-role.kubernetes.io/';

/** Nodes. The kubelet owns their status, and can also set it on create when it registers the node. */
export const nodes: Resource = define('v1', 'nodes', {
  subresources: ['proxy', 'status'],
  fields: {
    'spec.unschedulable': (node) => String(mapOf(node['spec'])['unschedulable'] ?? false),
  },
  cells: nodeCells,
  nameProblems: dnsSubdomainProblems,
  hasStatus: true,
  defaults: defaultNode,
  validate(node) {
    const errors = new FieldErrors();
    checkTaints(mapOf(node['spec'])['taints'], errors);
    checkAmounts(mapOf(node['status']), errors);
    errors.ratcheted(() => checkDeclaredFeatures(mapOf(node['status']), errors));
    checkPodCidrs(mapOf(node['spec']), errors);
    return errors.list;
  },
  validateUpdate: (node, old) => updateProblems(node, old).list,
  validateStatusUpdate(node, old) {
    const errors = updateProblems(node, old);
    checkAmounts(mapOf(node['status']), errors);
    errors.ratcheted(() => checkDeclaredFeatures(mapOf(node['status']), errors));
    return errors.list;
  },
  warnings: ({ spec }) =>
    mapOf(spec)['externalID'] === undefined
      ? []
      : ['spec.externalID: this field is deprecated, and is unused by Kubernetes'],
});

/** Keeps `podCIDR` equal to the first of `podCIDRs`, and defaults `allocatable` to `capacity`. */
function defaultNode(node: JsonMap): JsonMap {
  const spec = mapOf(node['spec']);
  const status = mapOf(node['status']);
  const cidrs = listOf(spec['podCIDRs']);
  const cidr = textOf(spec['podCIDR']) || textOf(cidrs[0]);
  const parts: Record<string, unknown> = {};
  if (cidr !== '') {
    parts['spec'] = { ...spec, podCIDR: cidr, podCIDRs: cidrs[0] === cidr ? cidrs : [cidr] };
  }
  if (status['allocatable'] === undefined && status['capacity'] !== undefined) {
    parts['status'] = { ...status, allocatable: status['capacity'] };
  }
  return withParts(node, parts);
}

function checkTaints(taints: unknown, errors: FieldErrors): void {
  const seen = new Set<string>();
  // kube-apiserver reports taint errors under metadata.
  eachAt(taints, 'metadata.taints', (taint, field) => {
    const key = textOf(taint['key']);
    const value = textOf(taint['value']);
    errors.problems(`${field}.key`, key, qualifiedNameProblems(key));
    const problems = labelValueProblems(value);
    if (problems.length > 0) errors.invalid(`${field}.value`, problems.join(';'), value);
    errors.oneOf(`${field}.effect`, taint['effect'], ['NoSchedule', 'PreferNoSchedule', 'NoExecute']);
    const identity = `${key}:${textOf(taint['effect'])}`;
    const detail = 'taints must be unique by key and effect pair';
    if (seen.has(identity)) errors.add('Duplicate', field, internalForm(taint, 'v1.Taint'), detail);
    seen.add(identity);
  });
}

function checkPodCidrs(spec: JsonMap, errors: FieldErrors): void {
  const cidrs = listOf(spec['podCIDRs']).map(textOf);
  for (const [index, cidr] of cidrs.entries()) {
    errors.problems(`spec.podCIDRs[${index}]`, cidr, legacyCidrProblems(cidr));
  }
  if (cidrs.length < 2) return;
  const families = new Set(cidrs.map((cidr) => cidr.includes(':')));
  if (families.size < 2 || cidrs.length > 2) {
    errors.invalid('spec.podCIDRs', 'may specify no more than one CIDR for each IP family', cidrs);
  }
  for (const [index, cidr] of cidrs.entries()) {
    if (isRepeatedAt(cidrs, index)) errors.duplicate(`spec.podCIDRs[${index}]`, cidr);
  }
}

function checkAmounts(status: JsonMap, errors: FieldErrors): void {
  for (const list of ['capacity', 'allocatable']) {
    for (const [name, amount] of amountsOf(status[list])) {
      checkResourceAmount(name, amount, `status.${list}.${name}`, errors);
    }
  }
}

const featureNameMaxLength = 253;
const featureName = /^[A-Z][a-zA-Z\d]*(\/[a-zA-Z][a-zA-Z\d]*)*$/;

function checkDeclaredFeatures({ declaredFeatures }: JsonMap, errors: FieldErrors): void {
  const names = listOf(declaredFeatures).map(textOf);
  for (const [index, name] of names.entries()) {
    const field = `status.declaredFeatures[${index}]`;
    const previous = names[index - 1];
    if (name.length > featureNameMaxLength) errors.tooLong(field, featureNameMaxLength);
    else if (!featureName.test(name))
      errors.invalid(
        field,
        'invalid feature name: expected a name such as MyFeature or MyFeature/part',
        name,
      );
    if (name === previous) errors.duplicate(field, name);
    else if (name < (previous ?? '')) errors.invalid(field, 'list must be sorted alphabetically', name);
  }
}

/** Validates an update. The pod CIDRs and the provider ID can be set only once. */
function updateProblems(node: JsonMap, old: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const spec = mapOf(node['spec']);
  const before = mapOf(old['spec']);
  const seen = new Set<string>();
  for (const [index, address] of listOf(mapOf(node['status'])['addresses']).entries()) {
    const identity = JSON.stringify(address);
    if (seen.has(identity)) {
      errors.duplicate(`status.addresses[${index}]`, internalForm(address, 'v1.NodeAddress'));
    }
    seen.add(identity);
  }
  const had = listOf(before['podCIDRs']);
  if (had.length > 0 && !equalJson(had, listOf(spec['podCIDRs']))) {
    errors.forbidden('spec.podCIDRs', 'node updates may not change podCIDR except from "" to valid');
  }
  if (textOf(before['providerID']) !== '' && spec['providerID'] !== before['providerID']) {
    errors.forbidden('spec.providerID', 'node updates may not change providerID except from "" to valid');
  }
  if (textOf(spec['externalID']) !== textOf(before['externalID'])) {
    errors.forbidden('spec.externalID', 'may not be updated');
  }
  return errors;
}

function nodeCells(node: JsonMap, nowMillis: number): readonly unknown[] {
  const status = mapOf(node['status']);
  const info = mapOf(status['nodeInfo']);
  const states: string[] = [];
  const ready = listOf(status['conditions'])
    .map(mapOf)
    .find((condition) => condition['type'] === 'Ready');
  if (ready === undefined) states.push('Unknown');
  else states.push(ready['status'] === 'True' ? 'Ready' : 'NotReady');
  if (mapOf(node['spec'])['unschedulable'] === true) states.push('SchedulingDisabled');
  const address = (type: string): string => {
    const found = listOf(status['addresses'])
      .map(mapOf)
      .find((one) => one['type'] === type);
    return found === undefined ? none : textOf(found['address']);
  };
  const kernel = textOf(info['kernelVersion']);
  const architecture = textOf(info['architecture']);
  return [
    nameOf(node),
    states.join(','),
    rolesOf(node),
    ageOf(node, nowMillis),
    textOf(info['kubeletVersion']),
    address('InternalIP'),
    address('ExternalIP'),
    textOf(info['osImage']) || '<unknown>',
    kernel === '' ? '<unknown>' : architecture === '' ? kernel : `${kernel} (${architecture})`,
    textOf(info['containerRuntimeVersion']) || '<unknown>',
  ];
}

function rolesOf(node: JsonMap): string {
  const roles = new Set<string>();
  for (const [key, value] of Object.entries(mapOf(mapOf(node['metadata'])['labels']))) {
    if (key.startsWith(roleLabelPrefix) && key.length > roleLabelPrefix.length)
      roles.add(key.slice(roleLabelPrefix.length));
    else if (key === 'kubernetes.io/role' && value !== '') roles.add(textOf(value));
  }
  return roles.size === 0 ? none : [...roles].toSorted().join(',');
}
