import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/** The largest default size of V8's young generation, which the heap limit includes. */
const youngGenerationBytes = 48 * 1024 * 1024;

/**
 * Returns the memory that a store member may use for its keys, revisions and leases: half of this thread's
 * heap limit (`--max-old-space-size`), but at most a quarter of the machine's or the cgroup's memory. The
 * rest is for requests and caches, and for recovery: deleting all keys doubles the index until the next
 * compaction, and so does installing a leader's snapshot.
 */
export function storeMemoryQuotaBytes(): number {
  const heapBytes = getHeapStatistics().heap_size_limit;
  const oldGenerationBytes = Math.max(heapBytes - youngGenerationBytes, heapBytes / 2);
  // Without a cgroup limit, Node returns 0, undefined or a huge number, depending on its version.
  const physicalBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  return Math.floor(Math.min(oldGenerationBytes / 2, physicalBytes / 4));
}
