import { sha256 } from '@noble/hashes/sha2.js';

import { must } from '../../base/assert.ts';
import type { CallEvents, ServerCall } from '../../grpc/service.ts';
import type { BackendView } from '../../mvcc/backend.ts';
import type { Timer } from '../../platform/clock.ts';
import { fromAuthError } from '../errors.ts';
import { writeDatabase, type DatabaseSlice } from '../migration/database-writer.ts';
import { SnapshotResponse } from '../proto/rpc.ts';
import { streamStatusOf, type ServiceContext } from './service.ts';

const blobBytes = 32 * 1024;
/** How much of the store is read, hashed and sent before other work can run. */
const sliceBytes = 256 * 1024;

/**
 * Implements Maintenance.Snapshot. Streams the member's state as a database of etcd, in blobs, followed by their
 * SHA-256. The data is read from a view as the client consumes it, so nothing is buffered and writes are not
 * blocked.
 */
export class SnapshotStream implements CallEvents {
  readonly #context: ServiceContext;
  readonly #call: ServerCall;
  readonly #hash = sha256.create();
  #view: BackendView | undefined;
  #slices: Iterator<DatabaseSlice, void> | undefined;
  #timer: Timer | undefined;
  #ended = false;

  constructor(context: ServiceContext, call: ServerCall) {
    this.#context = context;
    this.#call = call;
  }

  message(): void {
    if (this.#slices === undefined) this.#step();
  }

  halfClosed(): void {
    if (this.#slices === undefined) this.#step();
  }

  cancelled(): void {
    this.#finish();
  }

  drained(): void {
    this.#schedule();
  }

  #schedule(): void {
    this.#timer ??= this.#context.member.platform.clock.setTimer(0, () => {
      this.#timer = undefined;
      this.#step();
    });
  }

  #step(): void {
    if (this.#ended) return;
    try {
      this.#slices ??= this.#begin();
      this.#send(must(this.#slices.next().value ?? undefined, 'the last slice must end the stream'));
    } catch (error) {
      this.#finish();
      this.#call.end(streamStatusOf(error));
    }
  }

  #begin(): Iterator<DatabaseSlice, void> {
    const { member } = this.#context;
    this.#view = member.view();
    const denied = member.auth.checkAdmin(this.#context.authenticate(this.#call));
    if (denied !== undefined) throw fromAuthError(denied);
    return writeDatabase(this.#view, member.platform.faults.rare('snapshot.tiny-chunks') ? 1 : sliceBytes);
  }

  #send({ bytes, remainingBytes }: DatabaseSlice): void {
    this.#hash.update(bytes);
    let hasRoom = true;
    for (let start = 0; start < bytes.length; start += blobBytes) {
      const blob = bytes.subarray(start, start + blobBytes);
      hasRoom = this.#sendBlob(blob, remainingBytes + bytes.length - start - blob.length);
    }
    if (remainingBytes > 0) {
      if (hasRoom) this.#schedule();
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

  #finish(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#timer?.cancel();
    this.#view?.close();
  }
}
