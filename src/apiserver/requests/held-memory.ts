import type { HttpResponse } from '../../platform/http.ts';

/** Something that occupies memory. It counts once, however many responses hold it. */
export interface Sized {
  readonly byteLength: number;
}

/** Accounts for the memory that one response holds until its client has read it. */
export interface MemoryHolder {
  hold(item: Sized): void;
  release(item: Sized): void;
}

/** What a streamed body holds beyond the chunk that is being sent. */
export interface BodyContents {
  /** Reports the contents to `holder`, now and whenever they change. */
  chargeTo(holder: MemoryHolder): void;
  /** Drops the contents, because the body will not be read any further. Idempotent. */
  discard?(): void;
}

/** A streamed response without `contents` is relayed from another server. */
export interface ApiResponse extends HttpResponse {
  readonly contents?: BodyContents;
}
