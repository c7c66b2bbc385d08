import { assert, must } from '../../base/assert.ts';
import { formatIpv4, parseCidr, parseIpv4 } from '../../base/ipv4.ts';
import type { Cidr } from '../../base/ipv4.ts';

/**
 * Allocates the pod addresses of one node. It never allocates the network address, the next address (the
 * node's, by convention) or the broadcast address.
 */
export class AddressPool {
  readonly #block: Cidr;
  readonly #taken = new Set<number>();

  constructor(podCidr: string) {
    this.#block = must(parseCidr(podCidr), () => `invalid podCidr "${podCidr}": expected an IPv4 CIDR`);
    assert(this.#block.size >= 4, 'pod CIDR must have at least four addresses');
  }

  /** Allocates the lowest free address. Returns undefined if all are in use. */
  allocate(): string | undefined {
    for (let offset = 2; offset < this.#block.size - 1; offset++) {
      const address = this.#block.base + offset;
      if (this.#taken.has(address)) continue;
      this.#taken.add(address);
      return formatIpv4(address);
    }
    return undefined;
  }

  /**
   * Reserves an address that was allocated before a restart. Returns false if it is in use or outside the
   * CIDR.
   */
  claim(ip: string): boolean {
    const address = parseIpv4(ip);
    if (address === undefined || this.#taken.has(address)) return false;
    const offset = address - this.#block.base;
    if (offset < 2 || offset >= this.#block.size - 1) return false;
    this.#taken.add(address);
    return true;
  }

  release(ip: string): void {
    this.#taken.delete(must(parseIpv4(ip)));
  }
}
