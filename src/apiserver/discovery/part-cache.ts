/** A part of an OpenAPI document in one encoding. */
export interface Encodable {
  encode(): Uint8Array;
}

/**
 * Caches the encoded parts of all OpenAPI documents, and evicts the least recently used ones. A document never
 * evicts its own parts: it is read from start to end, so it would find none if it is larger than the cache.
 */
export class PartCache {
  readonly #entries = new Map<Encodable, { readonly document: object; readonly bytes: Uint8Array }>();
  #freeBytes: number;

  constructor(bytesMax: number) {
    this.#freeBytes = bytesMax;
  }

  read(document: object, part: Encodable): Uint8Array {
    const bytes = this.#entries.get(part)?.bytes ?? part.encode();
    this.delete(part);
    for (const [other, entry] of this.#entries) {
      if (bytes.length <= this.#freeBytes) break;
      if (entry.document !== document) this.delete(other);
    }
    if (bytes.length <= this.#freeBytes) {
      this.#entries.set(part, { document, bytes });
      this.#freeBytes -= bytes.length;
    }
    return bytes;
  }

  delete(part: Encodable): void {
    this.#freeBytes += this.#entries.get(part)?.bytes.length ?? 0;
    this.#entries.delete(part);
  }
}
