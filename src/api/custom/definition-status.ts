import { withCondition } from '../meta/conditions.ts';
import type { Condition } from '../meta/conditions.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { bundleProblem, conversionBundleOf } from './conversion-bundle.ts';
import { approvalOf } from './definition-validation.ts';

/** The finalizer that blocks the removal of a definition until all of its objects are deleted. */
export const cleanupFinalizer = 'customresourcecleanup.apiextensions.k8s.io';

/**
 * Computes the accepted names and the conditions of a definition. `others` are the other definitions in its
 * group. A name belongs to the first definition whose status accepts it.
 */
export function statusOf(definition: JsonMap, others: readonly JsonMap[], now: string): JsonMap {
  const status = mapOf(definition['status']);
  const requested = mapOf(mapOf(definition['spec'])['names']);
  const { names, conflict } = acceptedNames(requested, mapOf(status['acceptedNames']), others);
  let next: JsonMap = equalJson(names, status['acceptedNames'])
    ? status
    : { ...status, acceptedNames: names };
  next = withCondition(next, { type: 'NamesAccepted', ...(conflict ?? noConflict) }, now);
  const isEstablished = listOf(status['conditions'])
    .map(mapOf)
    .some((one) => one['type'] === 'Established' && one['status'] === 'True');
  if (!isEstablished) {
    const named = bundleProblem(conversionBundleOf(definition)) === undefined ? established : invalidBundle;
    next = withCondition(
      next,
      { type: 'Established', ...(conflict === undefined ? named : notAccepted) },
      now,
    );
  }
  const approval = approvalOf(definition);
  if (approval === undefined) return next;
  const [approved, reason] = approvals[approval.state];
  const type = 'KubernetesAPIApprovalPolicyConformant';
  return withCondition(next, { type, status: approved, reason, message: approval.message }, now);
}

const noConflict = { status: 'True', reason: 'NoConflicts', message: 'no conflicts found' } as const;
const established = {
  status: 'True',
  reason: 'InitialNamesAccepted',
  message: 'the initial names have been accepted',
} as const;
const notAccepted = {
  status: 'False',
  reason: 'NotAccepted',
  message: 'not all names are accepted',
} as const;
const invalidBundle = {
  status: 'False',
  reason: 'InvalidCABundle',
  message: 'The conversion webhook CABundle is invalid',
} as const;

const approvals = {
  approved: ['True', 'ApprovedAnnotation'],
  bypassed: ['False', 'UnapprovedAnnotation'],
  missing: ['False', 'MissingAnnotation'],
  invalid: ['False', 'InvalidAnnotation'],
} as const;

/** Resource names (plural, singular, short names) share one namespace, and kind names share another. */
const resourceNames = (names: JsonMap): readonly string[] =>
  [names['plural'], names['singular'], ...listOf(names['shortNames'])].map(textOf);
const kindNames = (names: JsonMap): readonly string[] => [names['kind'], names['listKind']].map(textOf);

/** Returns the requested and accepted names, with their group. Only definitions that share one can conflict. */
export function claimedNamesOf(definition: JsonMap): readonly string[] {
  const { group, names: requested } = mapOf(definition['spec']);
  const both = [requested, mapOf(definition['status'])['acceptedNames']].map(mapOf);
  const names = new Set(both.flatMap((one) => [...resourceNames(one), ...kindNames(one)]));
  names.delete('');
  return Array.from(names, (name) => `${name}.${textOf(group)}`);
}

/**
 * Accepts each requested name that is free. For a name that conflicts, the previously accepted one is kept.
 */
function acceptedNames(
  requested: JsonMap,
  accepted: JsonMap,
  others: readonly JsonMap[],
): { readonly names: JsonMap; readonly conflict?: Omit<Condition, 'type'> } {
  const theirs = others.map((other) => mapOf(mapOf(other['status'])['acceptedNames']));
  const resources = new Set(theirs.flatMap(resourceNames));
  const kinds = new Set(theirs.flatMap(kindNames));
  const checks = [
    ['plural', resources, 'PluralConflict'],
    ['singular', resources, 'SingularConflict'],
    ['shortNames', resources, 'ShortNamesConflict'],
    ['kind', kinds, 'KindConflict'],
    ['listKind', kinds, 'ListKindConflict'],
  ] as const;
  const names: Record<string, unknown> = { ...accepted };
  let conflict: Omit<Condition, 'type'> | undefined;
  for (const [part, taken, reason] of checks) {
    const value = requested[part];
    const own = Array.isArray(value) ? value.map(textOf) : [textOf(value)];
    const used = own.filter((name) => name !== '' && taken.has(name));
    if (used.length === 0) {
      if (value === undefined) delete names[part];
      else names[part] = value;
    } else {
      const message = used.map((name) => `${JSON.stringify(name)} is already in use`).join(', ');
      conflict = { status: 'False', reason, message };
    }
  }
  if (requested['categories'] === undefined) delete names['categories'];
  else names['categories'] = requested['categories'];
  return conflict === undefined ? { names } : { names, conflict };
}

/** Marks a definition as terminating and adds the finalizer that waits for its objects to be deleted. */
export function markedForDeletion(definition: JsonMap, now: string): JsonMap {
  const metadata = mapOf(definition['metadata']);
  const finalizers = listOf(metadata['finalizers']);
  const isNew = !finalizers.includes(cleanupFinalizer);
  return {
    ...definition,
    metadata: { ...metadata, finalizers: isNew ? [...finalizers, cleanupFinalizer] : finalizers },
    status: withCondition(
      mapOf(definition['status']),
      {
        type: 'Terminating',
        status: 'True',
        reason: 'InstanceDeletionPending',
        message: 'CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon',
      },
      now,
    ),
  };
}
