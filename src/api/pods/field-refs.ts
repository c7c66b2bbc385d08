import type { FieldErrors } from '../validation/field-errors.ts';
import { textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { qualifiedNameProblems } from '../validation/names.ts';

/** Validates downward API references, which expose pod fields to containers. */

/** The pod fields that an environment variable can expose, sorted. */
export const environmentFields = [
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
  'spec.nodeName',
  'spec.serviceAccountName',
  'status.hostIP',
  'status.hostIPs',
  'status.podIP',
  'status.podIPs',
];

/** The pod fields that a volume file can expose, sorted. */
export const volumeFields = [
  'metadata.annotations',
  'metadata.labels',
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
];

/** All field paths that Kubernetes recognizes, whether or not they can be exposed. */
const knownFields: ReadonlySet<string> = new Set([
  ...environmentFields,
  ...volumeFields,
  'spec.restartPolicy',
  'spec.schedulerName',
  'status.phase',
]);

export function checkFieldRef(
  reference: JsonMap,
  allowed: readonly string[],
  path: string,
  errors: FieldErrors,
): void {
  const version = textOf(reference['apiVersion']);
  const field = textOf(reference['fieldPath']);
  if (version === '') return errors.required(`${path}.apiVersion`);
  if (field === '') return errors.required(`${path}.fieldPath`);
  const reject = (why: string): void =>
    errors.invalid(`${path}.fieldPath`, `error converting fieldPath: ${why}`, field);
  if (version !== 'v1') return reject(`unsupported pod version: ${version}`);
  // A subscript such as `metadata.labels['app']`.
  const [, map, key = ''] = /^(.+)\['(.*)'\]$/.exec(field) ?? [];
  if (map !== undefined) {
    if (map !== 'metadata.annotations' && map !== 'metadata.labels')
      return reject(`field label does not support subscript: ${field}`);
    const name = map === 'metadata.labels' ? key : key.toLowerCase();
    return errors.problems(path, name, qualifiedNameProblems(name));
  }
  const inside = field === 'spec.host' ? 'spec.nodeName' : field;
  if (!knownFields.has(inside)) return reject(`field label not supported: ${field}`);
  if (!allowed.includes(inside)) errors.notSupported(`${path}.fieldPath`, inside, allowed);
}

const resources = [
  'limits.cpu',
  'limits.ephemeral-storage',
  'limits.memory',
  'requests.cpu',
  'requests.ephemeral-storage',
  'requests.memory',
];
const hugePages = /^(?:limits|requests)\.hugepages-/;
const cpuDivisors = /^1m?$/;
const byteDivisors = /^1(?:[kMGTPE]|[KMGTPE]i)?$/;

/** With `inVolume`, `containerName` is required, because a volume belongs to no single container. */
export function checkResourceRef(
  reference: JsonMap,
  path: string,
  inVolume: boolean,
  errors: FieldErrors,
): void {
  const resource = textOf(reference['resource']);
  if (inVolume && textOf(reference['containerName']) === '') errors.required(`${path}.containerName`);
  else if (resource === '') errors.required(`${path}.resource`);
  else if (!resources.includes(resource) && !hugePages.test(resource))
    errors.notSupported(`${path}.resource`, resource, resources);
  const divisor = textOf(reference['divisor']);
  if (divisor === '' || divisor === '0') return;
  if (resource.endsWith('.cpu')) {
    if (!cpuDivisors.test(divisor))
      errors.invalid(
        `${path}.divisor`,
        "only divisor's values 1m and 1 are supported with the cpu resource",
        resource,
      );
    return;
  }
  const what = resource.endsWith('.memory')
    ? 'memory'
    : resource.endsWith('.ephemeral-storage')
      ? 'local ephemeral storage'
      : hugePages.test(resource)
        ? 'hugepages'
        : undefined;
  if (what === undefined || byteDivisors.test(divisor)) return;
  const units = '1, 1k, 1M, 1G, 1T, 1P, 1E, 1Ki, 1Mi, 1Gi, 1Ti, 1Pi, 1Ei';
  errors.invalid(
    `${path}.divisor`,
    `only divisor's values ${units} are supported with the ${what} resource`,
    resource,
  );
}
