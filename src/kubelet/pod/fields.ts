import { allContainers } from '../../api/pods/all-containers.ts';
import { mustParseQuantity } from '../../api/formats/quantity.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { Container, Pod } from '../../api/types/pod.ts';
import type { ResourceFieldReference } from '../../api/types/volumes.ts';
import { compareStrings } from '../../base/order.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';

/** The values that the downward API exposes to a pod, in variables and files. */

export interface PodFields {
  readonly pod: Pod;
  readonly podIPs: readonly string[];
  readonly hostIP: string;
}

/** Returns the text of a pod field such as `metadata.labels['app']` or `status.podIP`. */
export function fieldOf(path: string, { pod, podIPs, hostIP }: PodFields): Result<string, string> {
  const { metadata, spec } = pod;
  const entry = /^metadata\.(labels|annotations)\['([^']+)'\]$/.exec(path);
  if (entry !== null) {
    const entries = (entry[1] === 'labels' ? metadata.labels : metadata.annotations) ?? {};
    const key = entry[2]!;
    return ok(Object.hasOwn(entries, key) ? entries[key]! : '');
  }
  switch (path) {
    case 'metadata.name':
      return ok(metadata.name);
    case 'metadata.namespace':
      return ok(metadata.namespace ?? '');
    case 'metadata.uid':
      return ok(metadata.uid);
    case 'metadata.labels':
      return ok(linesOf(metadata.labels));
    case 'metadata.annotations':
      return ok(linesOf(metadata.annotations));
    case 'spec.nodeName':
      return ok(spec.nodeName ?? '');
    case 'spec.serviceAccountName':
      return ok(spec.serviceAccountName ?? '');
    case 'status.podIP':
      return ok(podIPs[0] ?? '');
    case 'status.podIPs':
      return ok(podIPs.join(','));
    case 'status.hostIP':
    case 'status.hostIPs':
      return ok(hostIP);
    default:
      return err(`unsupported fieldPath: ${path}`);
  }
}

/** Formats each entry as a line such as `app="web"`, sorted by key. */
function linesOf(entries: Readonly<Record<string, string>> = {}): string {
  return Object.entries(entries)
    .toSorted(([a], [b]) => compareStrings(a, b))
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .join('\n');
}

/**
 * Returns a container resource such as `limits.memory` in units of `divisor`, rounded up. An unset limit
 * defaults to the node's capacity.
 */
export function resourceOf(
  { containerName, resource, divisor = '1' }: ResourceFieldReference,
  container: Container | undefined,
  pod: Pod,
  capacity: ResourceList,
): Result<string, string> {
  const target =
    containerName === undefined
      ? container
      : allContainers(pod.spec).find(({ name }) => name === containerName);
  const [, kind, name = ''] = /^(limits|requests)\.(.+)$/.exec(resource) ?? [];
  if (target === undefined || kind === undefined) return err(`unsupported container resource: ${resource}`);
  const { limits = {}, requests = {} } = target.resources ?? {};
  const amount = kind === 'limits' ? (limits[name] ?? capacity[name]) : requests[name];
  const unit = mustParseQuantity(divisor === '0' ? '1' : divisor).nanos;
  return ok(String((mustParseQuantity(amount ?? '0').nanos + unit - 1n) / unit));
}
