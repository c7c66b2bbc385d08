import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, qualifiedNameProblems } from '../validation/names.ts';
import { compareQuantities, formatQuantity, mustParseQuantity, parseQuantity } from '../formats/quantity.ts';
import { checkResourceName, isExtendedResource, isStandardResource } from '../validation/resource-names.ts';
import { eachAt } from './each.ts';
import { containerTotals } from './totals.ts';

/** Validates the resource requests and limits of containers and pods. */

/** The standard container resources. Huge pages and extended resources are also allowed. */
const containerResources: ReadonlySet<string> = new Set(['cpu', 'memory', 'ephemeral-storage']);

const hugePagesPrefix = 'hugepages-';
const unitNanos = 1_000_000_000n;

/** Validates the `requests`, `limits` and `claims` of a container. `claims` names the claims of its pod. */
export function checkResources(
  resources: JsonMap,
  path: string,
  claims: ReadonlySet<string>,
  errors: FieldErrors,
): void {
  checkAmounts(resources, path, checkContainerResource, errors);
  if (resources['claims'] !== undefined) checkClaims(resources['claims'], `${path}.claims`, claims, errors);
}

function checkAmounts(
  resources: JsonMap,
  path: string,
  checkName: (name: string, field: string, errors: FieldErrors) => void,
  errors: FieldErrors,
): void {
  const limits = mapOf(resources['limits']);
  const requests = mapOf(resources['requests']);
  let pages = false;
  let hasCpuOrMemory = false;
  for (const name in limits) {
    checkAmount(name, textOf(limits[name]), `${path}.limits[${name}]`, checkName, errors);
    pages ||= name.startsWith(hugePagesPrefix);
    hasCpuOrMemory ||= name === 'cpu' || name === 'memory';
  }
  for (const name in requests) {
    const request = textOf(requests[name]);
    checkAmount(name, request, `${path}.requests[${name}]`, checkName, errors);
    checkAgainstLimit(name, request, limits[name], path, errors);
    pages ||= name.startsWith(hugePagesPrefix);
    hasCpuOrMemory ||= name === 'cpu' || name === 'memory';
  }
  if (pages && !hasCpuOrMemory) errors.forbidden(path, 'HugePages require cpu or memory');
}

function checkAmount(
  name: string,
  amount: string,
  field: string,
  checkName: (name: string, field: string, errors: FieldErrors) => void,
  errors: FieldErrors,
): void {
  if (!containerResources.has(name)) checkName(name, field, errors);
  if (amount.startsWith('-')) errors.invalid(field, 'must be greater than or equal to 0', amount);
  if (isExtendedResource(name) && mustParseQuantity(amount).nanos % unitNanos !== 0n)
    errors.invalid(field, 'must be an integer', amount);
  if (!name.startsWith(hugePagesPrefix)) return;
  const size = parseQuantity(name.slice(hugePagesPrefix.length));
  const { nanos } = mustParseQuantity(amount);
  if (!size.ok || size.value.nanos <= 0n || nanos % size.value.nanos !== 0n)
    errors.invalid(field, `${amount} is not positive integer multiple of ${name}`, amount);
}

/** Checks a request against its limit. They must be equal for resources that cannot be overcommitted. */
function checkAgainstLimit(
  name: string,
  request: string,
  limit: unknown,
  path: string,
  errors: FieldErrors,
): void {
  if (limit === request) return;
  const isShared = !isExtendedResource(name) && !name.startsWith(hugePagesPrefix);
  if (typeof limit !== 'string') {
    if (!isShared) errors.required(`${path}.limits`, 'Limit must be set for non overcommitable resources');
    return;
  }
  const order = compareQuantities(mustParseQuantity(request), mustParseQuantity(limit));
  if (order !== 0 && !isShared)
    errors.invalid(`${path}.requests`, `must be equal to ${name} limit of ${limit}`, request);
  else if (order > 0)
    errors.invalid(`${path}.requests`, `must be less than or equal to ${name} limit of ${limit}`, request);
}

export function checkContainerResource(name: string, field: string, errors: FieldErrors): void {
  if (containerResources.has(name)) return;
  const problems = qualifiedNameProblems(name);
  errors.problems(field, name, problems);
  if (!name.includes('/')) {
    if (name.startsWith(hugePagesPrefix)) return;
    if (problems.length === 0 && !isStandardResource(name))
      errors.invalid(field, 'must be a standard resource type or fully qualified', name);
    errors.invalid(field, 'must be a standard resource for containers', name);
  } else if (!name.includes('kubernetes.io/') && !isExtendedResource(name)) {
    errors.invalid(field, "doesn't follow extended resource name standard", name);
  }
}

function checkClaims(list: unknown, path: string, claims: ReadonlySet<string>, errors: FieldErrors): void {
  const seen = new Set<string>();
  eachAt(list, path, (item, field) => {
    const name = textOf(item['name']);
    const request = textOf(item['request']);
    if (name === '') return errors.required(field);
    if (seen.has(name)) {
      errors.duplicate(field, name);
    } else {
      if (request !== '') errors.problems(`${field}.request`, request, dnsLabelProblems(request));
      const key = request === '' ? name : `${name}/${request}`;
      if (seen.has(key)) errors.duplicate(field, key);
      else if (request === '')
        for (const other of seen) if (other.startsWith(`${name}/`)) errors.duplicate(field, name);
      seen.add(key);
    }
    if (claims.has(name)) return;
    const known = claims.size === 0 ? ' which is empty' : `: ${[...claims].toSorted().join(', ')}`;
    errors.notFound(field, name, `must be one of the names in pod.spec.resourceClaims${known}`);
  });
}

/** Validates pod-level resources, which must cover the requests and limits of the containers. */
export function checkPodResources(
  spec: JsonMap,
  path: string,
  claims: ReadonlySet<string>,
  errors: FieldErrors,
): void {
  const { resources } = spec;
  if (!isMap(resources)) return;
  if (mapOf(spec['os'])['name'] === 'windows')
    return errors.forbidden(path, 'may not be set for a windows pod');
  if (resources['claims'] !== undefined)
    errors.forbidden(`${path}.claims`, 'claims may not be set for Resources at pod-level');
  checkAmounts(resources, path, checkPodResource, errors);
  if (resources['claims'] !== undefined) checkClaims(resources['claims'], `${path}.claims`, claims, errors);
  const requests = mapOf(resources['requests']);
  for (const [name, total] of containerTotals(spec, 'requests')) {
    const given = textOf(requests[name]);
    if (given === '' || compareQuantities(total, mustParseQuantity(given)) <= 0) continue;
    const detail = `must be greater than or equal to aggregate container requests of ${formatQuantity(total)}`;
    errors.invalid(`${path}.requests[${name}]`, detail, given);
  }
  const limits = mapOf(resources['limits']);
  eachAt(spec['containers'], `${path}.containers`, (container, field) => {
    const own = mapOf(mapOf(container['resources'])['limits']);
    for (const name in own) {
      const limit = limits[name];
      const amount = textOf(own[name]);
      if (typeof limit !== 'string') continue;
      if (compareQuantities(mustParseQuantity(amount), mustParseQuantity(limit)) > 0)
        errors.invalid(
          `${field}[${name}].limits`,
          `must be less than or equal to pod limits of ${limit}`,
          amount,
        );
    }
  });
}

function checkPodResource(name: string, field: string, errors: FieldErrors): void {
  const countBefore = errors.list.length;
  checkResourceName(name, field, errors);
  if (errors.list.length > countBefore) return;
  if (name !== 'cpu' && name !== 'memory' && !name.startsWith(hugePagesPrefix))
    errors.notSupported(field, name, ['cpu', hugePagesPrefix, 'memory']);
}
