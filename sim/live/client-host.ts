import type { TargetHost } from '../engine/fault-target.ts';
import { assert } from '../../src/base/assert.ts';

/** A host that only runs a client. Faults can affect its network paths, but never the host itself. */
export class ClientHost implements TargetHost {
  readonly name: string;
  readonly isUp = true;

  constructor(name: string) {
    this.name = name;
  }

  crash = (): void => this.#unsupported();
  crashAfterEvents = (): void => this.#unsupported();
  kill = (): void => this.#unsupported();
  stop = (): void => this.#unsupported();
  restart = (): void => this.#unsupported();
  pause = (): void => this.#unsupported();
  install = (): void => this.#unsupported();
  setDiskFull = (): void => this.#unsupported();
  renewCertificates = (): void => this.#unsupported();

  #unsupported(): void {
    assert(false, `${this.name} is a client and cannot be the target of a host fault`);
  }
}
