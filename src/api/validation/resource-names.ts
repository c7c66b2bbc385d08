import type { FieldErrors } from './field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { qualifiedNameProblems } from './names.ts';
import { mustParseQuantity } from '../formats/quantity.ts';

/** The names under which amounts are counted: `cpu`, `requests.storage`, `example.com/gpu`. */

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

/** Whether a quota can be set for this name without a domain. */
export function isQuotaResource(name: string): boolean {
  return quotaResources.has(name) || isHugePages(name);
}

/** Whether a name without a domain means anything. */
export function isStandardResource(name: string): boolean {
  return isQuotaResource(name) || name === 'storage';
}

/** `example.com/gpu`: a domain that is not Kubernetes' own. */
export function isExtendedResource(name: string): boolean {
  const isForeign = name.includes('/') && !name.includes('kubernetes.io/') && !name.startsWith('requests.');
  // A quota must be able to name it.
  return isForeign && qualifiedNameProblems(`requests.${name}`).length === 0;
}

/** A qualified name that is known, or has a domain. */
export function checkResourceName(name: string, field: string, errors: FieldErrors): void {
  const problems = qualifiedNameProblems(name);
  errors.problems(field, name, problems);
  if (problems.length === 0 && !name.includes('/') && !isStandardResource(name)) {
    errors.invalid(field, 'must be a standard resource type or fully qualified', name);
  }
}

/** Not negative, and whole where things are counted. */
export function checkResourceAmount(name: string, amount: string, field: string, errors: FieldErrors): void {
  if (amount.startsWith('-')) errors.invalid(field, 'must be greater than or equal to 0', amount);
  const isCounted = countedResources.has(name) || isExtendedResource(name);
  if (isCounted && mustParseQuantity(amount).nanos % 1_000_000_000n !== 0n) {
    errors.invalid(field, 'must be an integer', amount);
  }
}

/** Each name and amount of a ResourceList, in the order of the names. */
export function amountsOf(list: unknown): readonly (readonly [name: string, amount: string])[] {
  return Object.entries(mapOf(list)).map(([name, amount]) => [name, textOf(amount)]);
}

const bytes = ['memory', 'ephemeral-storage', 'storage'];

/** Half a byte is a slip of the pen: `100m` of memory. */
export function fractionWarnings(amounts: JsonMap, path: string): string[] {
  const warnings: string[] = [];
  for (const name of bytes) {
    const amount = textOf(amounts[name]);
    // In canonical form, what is not whole ends in a small unit.
    if (!/[mun]$/.test(amount) || mustParseQuantity(amount).nanos % 1_000_000_000n === 0n) continue;
    const shown = JSON.stringify(amount);
    warnings.push(`${path}[${name}]: fractional byte value ${shown} is invalid, must be an integer`);
  }
  return warnings;
}
