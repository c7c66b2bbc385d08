import type { GroundHost } from '../actions/fault-target.ts';
import { assert } from '../../src/base/assert.ts';

/** A host that only runs a client. Faults can affect its network paths, but never the host itself. */
export class Bystander implements GroundHost {
  readonly name: string;
  readonly isUp = true;

  constructor(name: string) {
    this.name = name;
  }

  crash = (): void => this.#refuse();
  crashAfterEvents = (): void => this.#refuse();
  kill = (): void => this.#refuse();
  restart = (): void => this.#refuse();
  pause = (): void => this.#refuse();
  install = (): void => this.#refuse();
  setDiskFull = (): void => this.#refuse();
  renewCertificates = (): void => this.#refuse();

  #refuse(): void {
    assert(false, `${this.name} is a client and cannot be the target of a host fault`);
  }
}
