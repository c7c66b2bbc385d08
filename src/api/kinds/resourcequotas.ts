import { dictionary } from '../../base/dictionary.ts';
import { compareStrings } from '../../base/order.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import {
  amountsOf,
  checkResourceAmount,
  checkResourceName,
  isQuotaResource,
} from '../validation/resource-names.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

/**
 * A ResourceQuota limits the total usage in a namespace. Admission enforces it, and a controller recomputes
 * the usage.
 */
export const resourceQuotas: Resource = define('v1', 'resourcequotas', {
  subresources: ['status'],
  cells(object, nowMillis) {
    const { hard, used } = mapOf(object['status']);
    const shown = amountsOf(hard)
      .toSorted(([a], [b]) => compareStrings(a, b))
      .map(([name, amount]) => [name, `${name}: ${textOf(mapOf(used)[name]) || '0'}/${amount}`] as const);
    const textOfAll = (isLimit: boolean): string =>
      shown
        .filter(([name]) => name.startsWith('limits.') === isLimit)
        .map(([, text]) => text)
        .join(', ');
    return [nameOf(object), textOfAll(false), textOfAll(true), ageOf(object, nowMillis)];
  },
  nameProblems: dnsSubdomainProblems,
  newStatus: () => ({}),
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    checkAmounts(spec['hard'], 'spec.hard', errors);
    checkScopes(spec, errors);
    if (isMap(spec['scopeSelector'])) checkScopeSelector(spec, errors);
    return errors.list;
  },
  validateUpdate(object, old) {
    const scopesOf = (one: JsonMap): unknown =>
      [...new Set(listOf(mapOf(one['spec'])['scopes']).map(textOf))].toSorted();
    const errors = new FieldErrors();
    if (!equalJson(scopesOf(object), scopesOf(old))) {
      errors.invalid('spec.scopes', 'field is immutable', mapOf(object['spec'])['scopes'] ?? null);
    }
    return errors.list;
  },
  validateStatusUpdate(object) {
    const errors = new FieldErrors();
    const { hard, used } = mapOf(object['status']);
    checkAmounts(hard, 'status.hard', errors);
    checkAmounts(used, 'status.used', errors);
    return errors.list;
  },
});

function checkAmounts(amounts: unknown, path: string, errors: FieldErrors): void {
  for (const [name, amount] of amountsOf(amounts)) {
    const field = `${path}[${name}]`;
    checkResourceName(name, field, errors);
    if (!name.includes('/') && !isQuotaResource(name)) {
      errors.invalid(field, 'must be a standard resource for quota', name);
    }
    checkResourceAmount(name, amount, field, errors);
  }
}

const podAmounts: ReadonlySet<string> = new Set(
  'pods cpu memory requests.cpu requests.memory limits.cpu limits.memory'.split(' '),
);
const onlyPods: ReadonlySet<string> = new Set(['pods']);
const classAmounts: ReadonlySet<string> = new Set(['persistentvolumeclaims', 'requests.storage']);

/** The resources that each scope can limit. Undefined means all. */
const scopes = dictionary<ReadonlySet<string> | undefined>({
  Terminating: podAmounts,
  NotTerminating: podAmounts,
  BestEffort: onlyPods,
  NotBestEffort: podAmounts,
  PriorityClass: podAmounts,
  CrossNamespacePodAffinity: podAmounts,
  VolumeAttributesClass: classAmounts,
});

/** Returns the number of resources in `spec.hard` that the scope does not support. */
function countUnsupportedResources(scope: string, spec: JsonMap): number {
  const known = scopes[scope];
  if (known === undefined) return 0;
  return amountsOf(spec['hard']).filter(([name]) => isQuotaResource(name) && !known.has(name)).length;
}

function checkScopes(spec: JsonMap, errors: FieldErrors): void {
  const list = listOf(spec['scopes']).map(textOf);
  const reject = (detail: string): void => errors.invalid('spec.scopes', detail, spec['scopes']);
  for (const scope of list) {
    if (!Object.hasOwn(scopes, scope)) reject('unsupported scope');
    for (let i = countUnsupportedResources(scope, spec); i > 0; i--)
      reject('unsupported scope applied to resource');
  }
  rejectConflictingScopes(list, reject);
}

function rejectConflictingScopes(list: readonly string[], reject: (detail: string) => void): void {
  for (const scope of ['BestEffort', 'Terminating']) {
    if (list.includes(scope) && list.includes(`Not${scope}`)) reject('conflicting scopes');
  }
}

function checkScopeSelector(spec: JsonMap, errors: FieldErrors): void {
  const field = 'spec.scopeSelector.matchExpressions';
  const selector = mapOf(spec['scopeSelector']);
  const requirements = listOf(selector['matchExpressions']).map(mapOf);
  for (const { scopeName, operator, values } of requirements) {
    const scope = textOf(scopeName);
    if (!Object.hasOwn(scopes, scope)) errors.invalid(`${field}.scopeName`, 'unsupported scope', scope);
    for (let i = countUnsupportedResources(scope, spec); i > 0; i--) {
      errors.invalid(
        field,
        'unsupported scope applied to resource',
        internalForm(selector, 'v1.ScopeSelector'),
      );
    }
    const takesValues = scope === 'PriorityClass' || scope === 'VolumeAttributesClass';
    if (Object.hasOwn(scopes, scope) && !takesValues && operator !== 'Exists') {
      const detail =
        "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity";
      errors.invalid(`${field}.operator`, detail, operator);
    }
    checkValues(operator, listOf(values), field, errors);
  }
  rejectConflictingScopes(
    requirements.map(({ scopeName }) => textOf(scopeName)),
    (detail) => errors.invalid(field, detail, spec['scopes'] ?? null),
  );
}

function checkValues(
  operator: unknown,
  values: readonly unknown[],
  field: string,
  errors: FieldErrors,
): void {
  switch (operator) {
    case 'In':
    case 'NotIn':
      if (values.length > 0) return;
      return errors.required(
        `${field}.values`,
        "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector",
      );
    case 'Exists':
    case 'DoesNotExist':
      if (values.length === 0) return;
      return errors.invalid(
        `${field}.values`,
        "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector",
        values,
      );
    default:
      errors.invalid(`${field}.operator`, 'not a valid selector operator', operator);
  }
}
