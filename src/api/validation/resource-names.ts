import type { FieldErrors } from './field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { qualifiedNameProblems } from './names.ts';
import { mustParseQuantity } from '../formats/quantity.ts';

/** Validates resource names such as `cpu`, `requests.storage` and `example.com/gpu`, and their quantities. */

const objectCounts =
  'pods resourcequotas services replicationcontrollers secrets configmaps persistentvolumeclaims ' +
  'services.nodeports services.loadbalancers';
const computed =
  'cpu memory ephemeral-storage requests.cpu requests.memory requests.ephemeral-storage requests.storage ' +
  'limits.cpu limits.memory limits.ephemeral-storage';

const countedResources: ReadonlySet<string> = new Set(objectCounts.split(' '));
const quotaResources: ReadonlySet<string> = new Set(`${objectCounts} ${computed}`.split(' '));

function isHugePages(name: string): boolean {
  return name.startsWith('hugepages-') || name.startsWith('requests.hugepages-');
}

/** Reports whether `name` is a standard quota resource, which needs no domain prefix. */
export function isQuotaResource(name: string): boolean {
  return quotaResources.has(name) || isHugePages(name);
}

/** Reports whether `name` is a standard resource, which needs no domain prefix. */
export function isStandardResource(name: string): boolean {
  return isQuotaResource(name) || name === 'storage';
}

/** Reports whether `name` has a domain prefix outside kubernetes.io, as in `example.com/gpu`. */
export function isExtendedResource(name: string): boolean {
  const isForeign = name.includes('/') && !name.includes('kubernetes.io/') && !name.startsWith('requests.');
  // The name must remain valid with the prefix that quotas add.
  return isForeign && qualifiedNameProblems(`requests.${name}`).length === 0;
}

/** Checks that `name` is a qualified name, and is either a standard resource or has a domain prefix. */
export function checkResourceName(name: string, field: string, errors: FieldErrors): void {
  const problems = qualifiedNameProblems(name);
  errors.problems(field, name, problems);
  if (problems.length === 0 && !name.includes('/') && !isStandardResource(name)) {
    errors.invalid(field, 'must be a standard resource type or fully qualified', name);
  }
}

/** Checks that a quantity is not negative, and is an integer for object counts and extended resources. */
export function checkResourceAmount(name: string, amount: string, field: string, errors: FieldErrors): void {
  if (amount.startsWith('-')) errors.invalid(field, 'must be greater than or equal to 0', amount);
  const isCounted = countedResources.has(name) || isExtendedResource(name);
  if (isCounted && mustParseQuantity(amount).nanos % 1_000_000_000n !== 0n) {
    errors.invalid(field, 'must be an integer', amount);
  }
}

/** Returns the name and quantity of each entry of a ResourceList, in key order. */
export function amountsOf(list: unknown): readonly (readonly [name: string, amount: string])[] {
  return Object.entries(mapOf(list)).map(([name, amount]) => [name, textOf(amount)]);
}

const bytes = ['memory', 'ephemeral-storage', 'storage'];

/** Warns about fractional byte quantities such as `100m` of memory, which are usually typos. */
export function fractionWarnings(amounts: JsonMap, path: string): string[] {
  const warnings: string[] = [];
  for (const name of bytes) {
    const amount = textOf(amounts[name]);
    // In canonical form, a fractional quantity has the suffix m, u or n.
    if (!/[mun]$/.test(amount) || mustParseQuantity(amount).nanos % 1_000_000_000n === 0n) continue;
    const shown = JSON.stringify(amount);
    warnings.push(`${path}[${name}]: fractional byte value ${shown} is invalid, must be an integer`);
  }
  return warnings;
}
