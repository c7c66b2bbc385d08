import type { Backend, BackendReader } from '../../mvcc/backend.ts';
import type { SnapshotMetadata } from '../../raft/types.ts';
import { decode, encode } from './codec.ts';

const name = 'applied';

/** Reads the applied index and the Raft configuration at that index. Returns undefined for a new backend. */
export function readApplied(backend: BackendReader): SnapshotMetadata | undefined {
  const value = backend.value(name);
  return value && decode<SnapshotMetadata>(value);
}

/** Removes the applied index, so that no member starts on the backend until it is written again. */
export function removeApplied(backend: Backend): void {
  backend.setValue(name, undefined);
}

/**
 * Writes the applied index. The caller commits, so that it becomes durable together with the applied changes.
 */
export function writeApplied(backend: Backend, applied: SnapshotMetadata): void {
  backend.setValue(name, encode(applied));
}
