import type { Random } from '../../src/platform/random.ts';
import type { Life } from './incarnation.ts';
import { RandomStream } from './random-streams.ts';

/**
 * The Random of one incarnation. Code of an ended incarnation can still run until its next await. It then
 * uses a separate stream, so that it affects neither the trace nor any other stream.
 */
export class LifeRandom implements Random {
  readonly #life: Life;
  readonly #stream: RandomStream;
  #afterlife: RandomStream | undefined;

  constructor(life: Life, stream: RandomStream) {
    this.#life = life;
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
    if (this.#life.alive) return this.#stream;
    this.#afterlife ??= new RandomStream('afterlife');
    return this.#afterlife;
  }
}
