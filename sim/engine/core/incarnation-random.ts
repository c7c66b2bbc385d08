import type { Random } from '../../../src/platform/random.ts';
import type { Incarnation } from './incarnation.ts';
import { RandomStream } from './random-streams.ts';

/**
 * The Random of one incarnation. Code of an ended incarnation can still run until its next await. It then
 * uses a separate stream, so that it affects neither the trace nor any other stream.
 */
export class IncarnationRandom implements Random {
  readonly #incarnation: Incarnation;
  readonly #stream: RandomStream;
  #detachedStream: RandomStream | undefined;

  constructor(incarnation: Incarnation, stream: RandomStream) {
    this.#incarnation = incarnation;
    this.#stream = stream;
  }

  float(): number {
    return this.#source().float();
  }

  integer(bound: number): number {
    return this.#source().integer(bound);
  }

  bytes(length: number): Uint8Array {
    return this.#source().bytes(length);
  }

  #source(): RandomStream {
    if (this.#incarnation.alive) return this.#stream;
    this.#detachedStream ??= new RandomStream('afterlife');
    return this.#detachedStream;
  }
}
