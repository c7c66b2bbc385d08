import type { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { internalForm } from '../schema/internal-form.ts';

/** Validates updates to a pod spec (core's `ValidatePodUpdate`). */

const int32Max = 2 ** 31 - 1;

const mayChange =
  'pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,' +
  '`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),' +
  '`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)';

export function checkSpecUpdate(spec: JsonMap, old: JsonMap, errors: FieldErrors): void {
  if (spec === old) return;
  for (const list of ['containers', 'initContainers']) {
    if (listOf(spec[list]).length !== listOf(old[list]).length)
      return errors.forbidden(`spec.${list}`, 'pod updates may not add or remove containers');
  }
  if (!checkDeadline(spec['activeDeadlineSeconds'], old['activeDeadlineSeconds'], errors)) return;
  checkTolerations(listOf(spec['tolerations']).map(mapOf), listOf(old['tolerations']).map(mapOf), errors);
  const gates = new Set(listOf(old['schedulingGates']).map((gate) => textOf(mapOf(gate)['name'])));
  for (const [index, gate] of listOf(spec['schedulingGates']).entries()) {
    const name = textOf(mapOf(gate)['name']);
    if (!gates.has(name)) {
      const detail = `only deletion is allowed, but found new scheduling gate '${name}'`;
      errors.forbidden(`spec.schedulingGates[${index}].name`, detail);
    }
  }
  const fixed: Record<string, unknown> = { ...spec };
  for (const field of ['activeDeadlineSeconds', 'tolerations', 'schedulingGates']) keep(field);
  for (const list of ['containers', 'initContainers']) {
    if (spec[list] !== undefined)
      fixed[list] = listOf(spec[list]).map((container, index) => ({
        ...mapOf(container),
        image: mapOf(listOf(old[list])[index])['image'],
      }));
  }
  // A pod with scheduling gates can still change its node selector and node affinity.
  if (gates.size > 0) {
    checkNodeSelector(spec, old, errors);
    keep('nodeSelector');
    const affinity = mapOf(spec['affinity']);
    const nodeAffinity = mapOf(old['affinity'])['nodeAffinity'];
    checkNodeAffinity(affinity['nodeAffinity'], nodeAffinity, errors);
    const { nodeAffinity: _, ...others } = affinity;
    fixed['affinity'] = nodeAffinity === undefined ? others : { ...others, nodeAffinity };
    if (old['affinity'] === undefined && Object.keys(others).length === 0) delete fixed['affinity'];
  }
  if (!equalJson(fixed, old)) errors.forbidden('spec', mayChange);

  function keep(field: string): void {
    if (old[field] === undefined) delete fixed[field];
    else fixed[field] = old[field];
  }
}

/** The deadline can be set or shortened. Returns false if kube-apiserver would stop validating here. */
function checkDeadline(now: unknown, before: unknown, errors: FieldErrors): boolean {
  const field = 'spec.activeDeadlineSeconds';
  if (typeof now !== 'number') {
    if (typeof before === 'number')
      errors.invalid(field, 'must not update from a positive integer to nil value', null);
    return true;
  }
  if (now < 0 || now > int32Max) {
    errors.invalid(field, `must be between 0 and ${int32Max}, inclusive`, now);
    return false;
  }
  if (typeof before !== 'number' || before >= now) return true;
  errors.invalid(field, 'must be less than or equal to previous value', now);
  return false;
}

/** Tolerations can be added. Existing ones can change only their `tolerationSeconds`. */
function checkTolerations(now: readonly JsonMap[], old: readonly JsonMap[], errors: FieldErrors): void {
  const timeless = (toleration: JsonMap): JsonMap => ({ ...toleration, tolerationSeconds: 0 });
  const kept = new Set(now.map((one) => JSON.stringify(timeless(one))));
  if (old.every((one) => kept.has(JSON.stringify(timeless(one))))) return;
  const detail = 'existing toleration can not be modified except its tolerationSeconds';
  errors.forbidden('spec.tolerations', detail);
}

function checkNodeSelector(spec: JsonMap, old: JsonMap, errors: FieldErrors): void {
  const after = mapOf(spec['nodeSelector']);
  const before = mapOf(old['nodeSelector']);
  if (Object.keys(before).some((key) => after[key] !== before[key]))
    errors.invalid(
      'spec.nodeSelector',
      'only additions to spec.nodeSelector are allowed (no mutations or deletions)',
      after,
    );
}

const requiredTerms = 'requiredDuringSchedulingIgnoredDuringExecution';

/** Requirements can be added to a term, but terms cannot be added or removed. */
function checkNodeAffinity(now: unknown, old: unknown, errors: FieldErrors): void {
  const termsOf = (affinity: unknown): readonly JsonMap[] =>
    listOf(mapOf(mapOf(affinity)[requiredTerms])['nodeSelectorTerms']).map(mapOf);
  const field = `spec.affinity.nodeAffinity.${requiredTerms}.nodeSelectorTerms`;
  const shown = (term: JsonMap): unknown => internalForm(term, 'v1.NodeSelectorTerm');
  const before = termsOf(old);
  const after = termsOf(now);
  if (!isMap(mapOf(old)[requiredTerms])) return;
  if (before.length !== after.length) {
    const detail = `no additions/deletions to non-empty NodeSelectorTerms list are allowed`;
    return errors.invalid(field, detail, after.map(shown));
  }
  for (const [index, term] of after.entries()) {
    const isKept = ['matchExpressions', 'matchFields'].every((list) => {
      const had = listOf(before[index]?.[list]);
      return equalJson(listOf(term[list]).slice(0, had.length), had);
    });
    if (!isKept) {
      const detail = 'only additions are allowed (no mutations or deletions)';
      errors.invalid(`${field}[${index}]`, detail, shown(term));
    }
  }
}
