import { checkClaimStatus } from '../devices/allocation.ts';
import { checkDeviceClaim, withClaimDefaults } from '../devices/claim.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { checkTemplateMeta, withMetadataOf } from '../meta/object-meta.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { budgeted } from '../validation/work-budget.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';

const group = 'resource.k8s.io/v1';

/** A ResourceClaim requests devices and records their allocation. */
export const resourceClaims: Resource = define(group, 'resourceclaims', {
  subresources: ['status'],
  prepareForStatusUpdate: withMetadataOf,
  cells: (object, nowMillis) => [nameOf(object), stateText(object), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  newStatus: () => ({}),
  defaults: (claim) => withParts(claim, { spec: withSpecDefaults(mapOf(claim['spec'])) }),
  validateCreate: budgeted('spec', (claim) => {
    const errors = new FieldErrors();
    checkDeviceClaim(mapOf(mapOf(claim['spec'])['devices']), 'spec.devices', errors);
    return errors.list;
  }),
  validateUpdate: (claim, old) => specChange(claim, old, 'ResourceClaimSpec').list,
  validateStatusUpdate(claim, old) {
    const errors = new FieldErrors();
    checkClaimStatus(claim, old, errors);
    return errors.list;
  },
});

/** A ResourceClaimTemplate generates one ResourceClaim for each pod that refers to it. */
export const resourceClaimTemplates: Resource = define(group, 'resourceclaimtemplates', {
  cells: (object, nowMillis) => [nameOf(object), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  defaults(template) {
    const spec = mapOf(template['spec']);
    return withParts(template, { spec: { ...spec, spec: withSpecDefaults(mapOf(spec['spec'])) } });
  },
  validateCreate: budgeted('spec', (template) => {
    const errors = new FieldErrors();
    const { metadata, spec } = mapOf(template['spec']);
    checkTemplateMeta(mapOf(metadata), 'spec.metadata', errors);
    checkDeviceClaim(mapOf(mapOf(spec)['devices']), 'spec.spec.devices', errors);
    return errors.list;
  }),
  validateUpdate: (template, old) => specChange(template, old, 'ResourceClaimTemplateSpec').list,
});

function withSpecDefaults(spec: JsonMap): JsonMap {
  return { ...spec, devices: withClaimDefaults(mapOf(spec['devices'])) };
}

function specChange(object: JsonMap, old: JsonMap, type: string): FieldErrors {
  const errors = new FieldErrors();
  errors.immutable('spec', object['spec'], old['spec'], internalForm(object['spec'], `${group}.${type}`));
  return errors;
}

/** Formats the state of a claim, such as `pending` or `allocated,reserved`. */
function stateText(claim: JsonMap): string {
  const { allocation, reservedFor } = mapOf(claim['status']);
  const isTerminating = mapOf(claim['metadata'])['deletionTimestamp'] !== undefined;
  const states = isTerminating ? ['deleted'] : [];
  if (isMap(allocation)) states.push('allocated', ...(listOf(reservedFor).length > 0 ? ['reserved'] : []));
  else if (!isTerminating) states.push('pending');
  return states.join(',');
}
