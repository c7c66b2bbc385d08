import { sha256, sha512 } from '@noble/hashes/sha2.js';

import type { ServedResource } from '../../api/meta/resource.ts';
import type { Encoding, Outline, Part, Section } from '../../api/openapi/outline.ts';
import type { Sliced } from '../../base/sliced.ts';
import type { HttpResponse } from '../../platform/http.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';
import type { ApiResponse } from '../requests/held-memory.ts';
import type { Encodable, PartCache } from './part-cache.ts';

interface EncodedPart extends Encodable {
  /** Set when the part is first encoded. It remains when the cache evicts the bytes. */
  summary?: { readonly length: number; readonly digest: Uint8Array };
  /** Set when the document no longer has this part. Responses in progress still send it. */
  isObsolete?: boolean;
}

type Parts = ReadonlyMap<ServedResource | Part, EncodedPart>;

/** The contents of a document at one time. */
export interface DocumentVersion {
  /** A SHA-512 that depends only on the contents, in upper-case hex. */
  readonly hash: string;
  respond(headers: HttpResponse['headers'], runStep: StepRunner): ApiResponse;
}

/**
 * An OpenAPI document in one encoding. It is encoded, hashed and sent one part at a time, so no step grows
 * with the size of all definitions. Concurrent requests share the work, and a change of one resource leaves the
 * parts of the others valid.
 */
export class SlicedDocument {
  readonly #encoding: Encoding;
  readonly #cache: PartCache;
  #outline: Outline | undefined;
  #parts: Readonly<Record<Section, Parts>> = { paths: new Map(), schemas: new Map() };
  #version: DocumentVersion | undefined;

  constructor(encoding: Encoding, cache: PartCache) {
    this.#encoding = encoding;
    this.#cache = cache;
  }

  /** Replaces the contents. It does not affect calls of `version` and responses that are in progress. */
  update(outline: Outline): void {
    if (outline === this.#outline) return;
    this.#outline = outline;
    this.#parts = { paths: this.#replace('paths', outline), schemas: this.#replace('schemas', outline) };
    this.#version = undefined;
  }

  /** Hashes the parts that are new. Their bytes are cached if the caller `willSend` them. */
  *version({ willSend }: { readonly willSend: boolean }): Sliced<DocumentVersion> {
    if (this.#version !== undefined) return this.#version;
    const parts = this.#parts;
    const hash = sha512.create();
    const lengths = { paths: 0, schemas: 0 };
    for (const section of ['paths', 'schemas'] as const) {
      for (const part of parts[section].values()) {
        if (part.summary === undefined) {
          const bytes = willSend ? this.#read(part) : part.encode();
          part.summary = { length: bytes.length, digest: sha256(bytes) };
          yield;
        }
        hash.update(part.summary.digest);
        lengths[section] += part.summary.length;
      }
      if (lengths[section] > 0) lengths[section] -= this.#encoding.separatorBytes;
    }
    const { start, middle, end } = this.#encoding.envelope(lengths);
    const length = start.length + lengths.paths + middle.length + lengths.schemas + end.length;
    const version: DocumentVersion = {
      hash: hash.update(start).digest().toHex().toUpperCase(),
      respond: (headers, runStep) => ({
        status: 200,
        headers: { 'content-type': this.#encoding.contentType, 'content-length': String(length), ...headers },
        body: this.#chunksOf([start, parts.paths, middle, parts.schemas, end], runStep),
        // The body holds no bytes except the chunk that is being sent.
        contents: { chargeTo: () => {} },
      }),
    };
    if (parts === this.#parts) this.#version = version;
    return version;
  }

  #replace(section: Section, outline: Outline): Parts {
    const parts = new Map<ServedResource | Part, EncodedPart>();
    for (const part of outline[section]) {
      const key = part.resource ?? part;
      parts.set(
        key,
        this.#parts[section].get(key) ?? { encode: () => this.#encoding.part(section, part.build()) },
      );
    }
    for (const [key, part] of this.#parts[section]) {
      if (parts.has(key)) continue;
      part.isObsolete = true;
      this.#cache.delete(part);
    }
    return parts;
  }

  #read(part: EncodedPart): Uint8Array {
    return part.isObsolete === true ? part.encode() : this.#cache.read(this, part);
  }

  async *#chunksOf(
    pieces: readonly (Uint8Array | Parts)[],
    runStep: StepRunner,
  ): AsyncGenerator<Uint8Array, void> {
    for (const piece of pieces) {
      if (!(piece instanceof Uint8Array)) yield* this.#chunksOfSection(piece, runStep);
      else if (piece.length > 0) yield piece;
    }
  }

  async *#chunksOfSection(parts: Parts, runStep: StepRunner): AsyncGenerator<Uint8Array, void> {
    let skippedBytes = this.#encoding.separatorBytes;
    for (const part of parts.values()) {
      const bytes = await runStep(() => this.#read(part));
      if (bytes.length === 0) continue;
      // Compression is cached by the identity of a chunk.
      yield skippedBytes === 0 ? bytes : bytes.subarray(skippedBytes);
      skippedBytes = 0;
    }
  }
}
