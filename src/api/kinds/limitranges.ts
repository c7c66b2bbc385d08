import { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, qualifiedNameProblems } from '../validation/names.ts';
import { checkContainerResource } from '../pods/resources.ts';
import { compareQuantities, mustParseQuantity } from '../formats/quantity.ts';
import type { Resource } from '../meta/resource.ts';
import { amountsOf, checkResourceName, isExtendedResource } from '../validation/resource-names.ts';
import { define, withParts } from './define.ts';

const types: ReadonlySet<string> = new Set(['Pod', 'Container', 'PersistentVolumeClaim']);

/** A LimitRange constrains and defaults the resources of each container, pod and claim in a namespace. */
export const limitRanges: Resource = define('v1', 'limitranges', {
  nameProblems: dnsSubdomainProblems,
  allowCreateOnUpdate: true,
  defaults(object) {
    const spec = mapOf(object['spec']);
    const limits = listOf(spec['limits']).map((limit) => defaultLimit(mapOf(limit)));
    return withParts(object, { spec: { ...spec, limits } });
  },
  prepareForCreate(object) {
    // Kubernetes gives a LimitRange without a name a UUID.
    const metadata = mapOf(object['metadata']);
    return withParts(object, {
      metadata: { ...metadata, name: textOf(metadata['name']) || metadata['uid'] },
    });
  },
  validate(object) {
    const errors = new FieldErrors();
    const seen = new Set<string>();
    for (const [index, limit] of listOf(mapOf(object['spec'])['limits']).map(mapOf).entries()) {
      const field = `spec.limits[${index}]`;
      const type = textOf(limit['type']);
      checkType(type, `${field}.type`, errors);
      if (seen.has(type)) errors.duplicate(`${field}.type`, type);
      seen.add(type);
      checkLimit(limit, type, field, errors);
    }
    return errors.list;
  },
});

/**
 * For containers, the default limit falls back to the maximum, and the default request to the default limit
 * or else the minimum.
 */
function defaultLimit(limit: JsonMap): JsonMap {
  if (limit['type'] !== 'Container') return limit;
  const limits = { ...mapOf(limit['max']), ...mapOf(limit['default']) };
  const requests = { ...mapOf(limit['min']), ...limits, ...mapOf(limit['defaultRequest']) };
  return { ...limit, default: limits, defaultRequest: requests };
}

function checkType(type: string, field: string, errors: FieldErrors): void {
  const problems = qualifiedNameProblems(type);
  errors.problems(field, type, problems);
  if (problems.length === 0 && !type.includes('/') && !types.has(type)) {
    errors.invalid(field, 'must be a standard limit type or fully qualified', type);
  }
}

const amountLists = ['max', 'min', 'default', 'defaultRequest', 'maxLimitRequestRatio'] as const;

function checkLimit(limit: JsonMap, type: string, field: string, errors: FieldErrors): void {
  const check = type === 'Pod' || type === 'Container' ? checkContainerResource : checkResourceName;
  const names = new Set<string>();
  for (const list of amountLists) {
    const amounts = amountsOf(limit[list]);
    if (type === 'Pod' && (list === 'default' || list === 'defaultRequest')) {
      if (amounts.length > 0) {
        errors.forbidden(`${field}.${list}`, "may not be specified when `type` is 'Pod'");
      }
      continue;
    }
    if (list === 'maxLimitRequestRatio' && type === 'PersistentVolumeClaim' && !limitsStorage(limit)) {
      const detail = 'either minimum or maximum storage value is required, but neither was provided';
      errors.required(`${field}.limits`, detail);
    }
    for (const [name] of amounts) {
      check(name, `${field}.${list}[${name}]`, errors);
      names.add(name);
    }
  }
  for (const name of [...names].toSorted()) checkOrder(limit, type, name, field, errors);
}

function limitsStorage(limit: JsonMap): boolean {
  return mapOf(limit['min'])['storage'] !== undefined || mapOf(limit['max'])['storage'] !== undefined;
}

/** Checks that minimum <= default request <= default limit <= maximum. */
function checkOrder(limit: JsonMap, type: string, name: string, field: string, errors: FieldErrors): void {
  const textAt = (list: (typeof amountLists)[number]): string => {
    const isLeftOut = type === 'Pod' && (list === 'default' || list === 'defaultRequest');
    return isLeftOut ? '' : textOf(mapOf(limit[list])[name]);
  };
  const [max, min, limited, request, ratio] = amountLists.map(textAt) as [
    string,
    string,
    string,
    string,
    string,
  ];
  const isMore = (a: string, b: string): boolean =>
    a !== '' && b !== '' && compareQuantities(mustParseQuantity(a), mustParseQuantity(b)) > 0;
  const reject = (list: string, value: string, detail: string): void =>
    errors.invalid(`${field}.${list}[${name}]`, detail, value);
  if (isMore(min, max)) reject('min', min, `min value ${min} is greater than max value ${max}`);
  if (isMore(min, request)) {
    reject('defaultRequest', request, `min value ${min} is greater than default request value ${request}`);
  }
  if (isMore(request, max)) {
    reject('defaultRequest', request, `default request value ${request} is greater than max value ${max}`);
  }
  if (isMore(request, limited)) {
    const detail = `default request value ${request} is greater than default limit value ${limited}`;
    reject('defaultRequest', request, detail);
  }
  if (isMore(min, limited))
    reject('default', min, `min value ${min} is greater than default value ${limited}`);
  if (isMore(limited, max))
    reject('default', max, `default value ${limited} is greater than max value ${max}`);
  checkRatio(ratio, min, max, (detail) => reject('maxLimitRequestRatio', ratio, detail));
  const isShared = !isExtendedResource(name) && !name.startsWith('hugepages-');
  if (!isShared && limited !== '' && request !== '' && limited !== request) {
    const detail = `default value ${limited} must equal to defaultRequest value ${request} in ${name}`;
    reject('defaultRequest', request, detail);
  }
}

function checkRatio(ratio: string, min: string, max: string, reject: (detail: string) => void): void {
  if (ratio === '') return;
  const numberOf = (text: string): number => Number(mustParseQuantity(text).nanos);
  if (numberOf(ratio) < numberOf('1')) reject(`ratio ${ratio} is less than 1`);
  if (min === '' || max === '') return;
  const most = numberOf(max) / numberOf(min);
  if (numberOf(ratio) / numberOf('1') > most) {
    reject(`ratio ${ratio} is greater than max/min = ${most.toFixed(6)}`);
  }
}
