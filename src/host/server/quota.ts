/** Chooses the limits of a server's objects and of its store. */

import type { QuotaOptions } from '../../apiserver/storage/object-quota.ts';
import { physicalMemoryBytes } from '../../platform/os/memory-limits.ts';

const storedBytesDefault = 2 * 1024 ** 3;
/** The objects get this part of a server's memory. The rest is for requests, the store's log, the agent and pods. */
const objectMemoryShare = 1 / 3;
/** More memory does not count, because Node's heap limit stops growing. */
const memoryBytesMax = 12 * 1024 ** 3;
/** The store's own quota is higher, which leaves room for the writes that a full cluster needs and for old revisions. */
const storeQuotaFactor = 1.25;

/** `givenBytes` is the value of `--etcd-quota-backend-bytes`, which replaces the limit that follows from the memory. */
export function quotaOf(givenBytes: number | undefined): QuotaOptions {
  if (givenBytes !== undefined) return { storedBytes: givenBytes, memoryBytes: undefined };
  const memoryBytes = Math.floor(Math.min(physicalMemoryBytes(), memoryBytesMax) * objectMemoryShare);
  return { storedBytes: storedBytesDefault, memoryBytes };
}

export function storeBytesOf({ storedBytes }: QuotaOptions): number {
  return Math.min(Math.ceil(storedBytes * storeQuotaFactor), Number.MAX_SAFE_INTEGER);
}
