/** Estimates what an object costs a server, from its stored size alone. */

import type { Resource } from '../../api/meta/resource.ts';
import { defineLimit } from '../../base/limits.ts';

/** A larger object of a kind that only carries data stays in memory as its stored value and its metadata. */
const decodedBytesMax = defineLimit('apiserver.decoded-bytes', 16 * 1024, [1, 2048]);
const dataKinds: ReadonlySet<string> = new Set(['ConfigMap', 'ControllerRevision', 'Secret']);
/** Annotations can repeat the data up to this size, as those of `kubectl apply` do. */
const metadataBytesMax = 256 * 1024;
const keyBytes = 128;
/** What the store's index and the caches need for any object, and the scheduler and the controllers for a pod. */
const [objectBytes, podBytes] = [2048, 16 * 1024];
/** The stored value, the decoded object and its encodings, as a multiple of the first. */
const decodedFactor = 5;

export interface Usage {
  readonly storedBytes: number;
  readonly memoryBytes: number;
}

export type Described = Partial<Pick<Resource, 'kind' | 'isCustom' | 'selectableFields'>>;

/** Reports whether an object is decoded again for each use. Selectors must not need more than its outline. */
export function isBulky({ kind = '', isCustom, selectableFields = [] }: Described, bytes: number): boolean {
  return (
    bytes > decodedBytesMax.value && (isCustom === true ? selectableFields.length === 0 : dataKinds.has(kind))
  );
}

export function usageOf(resource: Described, bytes: number): Usage {
  const cachedBytes = isBulky(resource, bytes)
    ? 1.125 * bytes + 1.5 * Math.min(bytes, metadataBytesMax)
    : decodedFactor * bytes;
  return {
    storedBytes: keyBytes + bytes,
    memoryBytes: objectBytes + cachedBytes + (resource.kind === 'Pod' ? podBytes : 0),
  };
}
