import { mapOf } from '../../api/formats/json.ts';
import { allContainers } from '../../api/pods/all-containers.ts';
import { podTotals } from '../../api/pods/totals.ts';
import { formatQuantity, mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import type { Pod } from '../../api/types/pod.ts';
import { podStorageOf } from '../pod/storage.ts';
import type { ContainerStorage, EmptyDirUsage } from '../pod/storage.ts';

const resource = 'ephemeral-storage';

export function hasStorageLimit({ spec }: Pod): boolean {
  return allContainers(spec).some(({ resources }) => resources?.limits?.[resource] !== undefined);
}

/** Returns the eviction message and upstream's signal name if the pod exceeds the limit of an emptyDir, of the pod or of a container. */
export function storageExcessOf(
  { spec }: Pod,
  emptyDirs: readonly EmptyDirUsage[],
  containers: readonly ContainerStorage[] = [],
): { readonly signal: string; readonly message: string } | undefined {
  const over = emptyDirs.find(({ sizeLimit, usedBytes }) => exceeds(usedBytes, sizeLimit));
  if (over !== undefined)
    return {
      signal: 'emptydirfs.limit',
      message: `Usage of EmptyDir volume "${over.name}" exceeds the limit "${over.sizeLimit}".`,
    };
  // As in Kubernetes, a container without a limit adds nothing to the pod's limit.
  const total = podTotals(mapOf(spec), 'limits').get(resource);
  if (total !== undefined && podStorageOf(emptyDirs, containers).usedBytes > quantityValue(total))
    return {
      signal: 'ephemeralpodfs.limit',
      message: `Pod ephemeral local storage usage exceeds the total limit of containers ${formatQuantity(total)}.`,
    };
  for (const container of containers) {
    const limit = allContainers(spec).find(({ name }) => name === container.name)?.resources?.limits?.[
      resource
    ];
    if (exceeds(podStorageOf([], [container]).usedBytes, limit))
      return {
        signal: 'ephemeralcontainerfs.limit',
        message: `Container ${container.name} exceeded its local ephemeral storage limit "${limit}".`,
      };
  }
  return undefined;
}

/** A limit of 0 means no limit. */
function exceeds(usedBytes: number, limit = '0'): boolean {
  const limitBytes = quantityValue(mustParseQuantity(limit));
  return limitBytes > 0 && usedBytes > limitBytes;
}
