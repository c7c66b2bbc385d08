/**
 * A cluster ID follows from the configuration, so two clusters that were created with the same flags have the same
 * one. Their logs also have the same terms and indexes, and Raft would append the entries of one to those of the
 * other. These values in the replicated state distinguish such histories.
 */

import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import type { Backend } from '../../mvcc/backend.ts';

const idName = 'cluster/history';
const originName = 'cluster/origin';

export class History {
  /** A digest of the data that a restore gave the initial members. Undefined for a cluster that started empty. */
  readonly origin: string | undefined;
  readonly #backend: Backend;
  #id: string | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
    [this.#id, this.origin] = [idName, originName].map((name) => {
      const value = backend.value(name);
      return value && decodeUtf8(value);
    });
  }

  /** A random ID. Undefined until the first member has started, and in a cluster that 0.7.0 or earlier created. */
  get id(): string | undefined {
    return this.#id;
  }

  /** `nonce` is the random number in the entry of the first publication, so all members record the same one. */
  begin(nonce: number): void {
    this.#id = nonce.toString(16);
    this.#backend.setValue(idName, encodeUtf8(this.#id));
  }
}

export function writeOrigin(backend: Backend, digest: string): void {
  backend.setValue(originName, encodeUtf8(digest));
}
