import { sha256 } from '@noble/hashes/sha2.js';

import { must } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import type { CallEvents, GrpcMethod, ServerCall } from '../../grpc/service.ts';
import { stalledMillis } from '../../grpc/unread-responses.ts';
import type { BackendView } from '../../mvcc/backend.ts';
import type { Store } from '../../mvcc/store.ts';
import type { Timer } from '../../platform/clock.ts';
import { EtcdError, throwIfDenied, tooManyRequestsError } from '../errors.ts';
import { writeDatabase, type DatabaseSlice } from '../migration/database-writer.ts';
import { SnapshotRequest, SnapshotResponse } from '../proto/rpc.ts';
import { streamStatusOf, type ServiceContext } from './service.ts';

const blobBytes = defineLimit('etcd.download-blob-bytes', 32 * 1024, [512, 8192]);
/** How much of the store is read, hashed and sent before other work can run. */
const sliceBytes = defineLimit('etcd.download-slice-bytes', 256 * 1024, [64, 8192]);
/** Each stream has a view, and LMDB fails all reads once it has 126 of them. */
export const snapshotStreamsMax = defineLimit('etcd.downloads', 32, [2, 4]);

/** Returns the method Maintenance.Snapshot. */
export function snapshotMethod(context: ServiceContext): GrpcMethod {
  const active = new Set<SnapshotStream>();
  return { open: (call) => new SnapshotStream(context, call, active) };
}

/**
 * One Snapshot call. Streams the member's state as a database of etcd, in blobs, followed by their
 * SHA-256. The data is read from a view as the client consumes it, so nothing is buffered and writes are not
 * blocked.
 */
class SnapshotStream implements CallEvents {
  readonly #context: ServiceContext;
  readonly #call: ServerCall;
  /** The streams of this method that have a view. */
  readonly #active: Set<SnapshotStream>;
  readonly #hash = sha256.create();
  /** The store that `#view` belongs to. */
  #store: Store | undefined;
  #view: BackendView | undefined;
  #slices: Iterator<DatabaseSlice, void> | undefined;
  #timer: Timer | undefined;
  /** When the stream began to wait for its client to read. Infinity while it does not wait. */
  #blockedSinceMillis = Infinity;
  #ended = false;

  constructor(context: ServiceContext, call: ServerCall, active: Set<SnapshotStream>) {
    this.#context = context;
    this.#call = call;
    this.#active = active;
  }

  message(request: Uint8Array): void {
    if (this.#slices === undefined) this.#step(request);
  }

  halfClosed(): void {
    if (this.#slices === undefined) this.#step();
  }

  cancelled(): void {
    this.#finish();
  }

  drained(): void {
    this.#blockedSinceMillis = Infinity;
    this.#schedule();
  }

  #schedule(): void {
    this.#timer ??= this.#context.member.platform.clock.setTimer(0, () => {
      this.#timer = undefined;
      this.#step();
    });
  }

  #step(request?: Uint8Array): void {
    if (this.#ended) return;
    try {
      if (request !== undefined) SnapshotRequest.decode(request);
      const { member } = this.#context;
      this.#store ??= member.store;
      if (member.installing || member.store !== this.#store)
        throw new EtcdError(
          'unavailable',
          "the leader's snapshot is replacing this member's data: try again",
        );
      this.#slices ??= this.#begin();
      this.#send(must(this.#slices.next().value ?? undefined, 'the last slice must end the stream'));
    } catch (error) {
      this.#fail(error);
    }
  }

  #begin(): Iterator<DatabaseSlice, void> {
    const { member } = this.#context;
    throwIfDenied(member.auth.checkAdmin(this.#context.authenticate(this.#call)));
    if (this.#active.size >= snapshotStreamsMax.value) this.#evictStalled();
    this.#active.add(this);
    this.#view = member.view();
    return writeDatabase(
      this.#view,
      member.platform.faults.rare('snapshot.tiny-chunks') ? 1 : sliceBytes.value,
    );
  }

  /**
   * Ends the stream that has waited longest for its client, so that abandoned calls cannot prevent a backup.
   *
   * @throws EtcdError if all clients are reading
   */
  #evictStalled(): void {
    const longest = [...this.#active].reduce((a, b) =>
      b.#blockedSinceMillis < a.#blockedSinceMillis ? b : a,
    );
    const waitedMillis = this.#context.member.platform.clock.monotonicMillis() - longest.#blockedSinceMillis;
    if (waitedMillis < stalledMillis) throw tooManyRequestsError();
    longest.#fail(new EtcdError('resource-exhausted', 'the client is not reading its snapshot'));
  }

  #send({ bytes, remainingBytes }: DatabaseSlice): void {
    this.#hash.update(bytes);
    let hasRoom = true;
    for (let start = 0; start < bytes.length; start += blobBytes.value) {
      const blob = bytes.subarray(start, start + blobBytes.value);
      hasRoom = this.#sendBlob(blob, remainingBytes + bytes.length - start - blob.length);
    }
    if (remainingBytes > 0) {
      if (hasRoom) this.#schedule();
      else this.#blockedSinceMillis = this.#context.member.platform.clock.monotonicMillis();
      return;
    }
    this.#sendBlob(this.#hash.digest(), 0);
    this.#finish();
    this.#call.end();
  }

  /** As in etcd, the responses have no header. */
  #sendBlob(blob: Uint8Array, remainingBytes: number): boolean {
    return this.#call.send(
      SnapshotResponse.encode({ remainingBytes, blob, version: this.#context.member.release }),
    );
  }

  #fail(error: unknown): void {
    this.#finish();
    this.#call.end(streamStatusOf(error));
  }

  #finish(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#timer?.cancel();
    this.#active.delete(this);
    this.#view?.close();
  }
}
