import type { IpFamily } from '../../api/formats/ip.ts';
import { ipOf, ipText, parseCidr } from '../../api/formats/ip.ts';
import { must } from '../../base/assert.ts';
import type { Random } from '../../platform/random.ts';
import { chooseFree } from './free-number.ts';

/** The smallest range with room for a service, given that the first and last addresses are reserved. */
const sizeMin = 4n;
/**
 * Dynamic allocation uses at most this many addresses of a CIDR. The rest are available by explicit request.
 */
const chosenMax = 2n ** 20n;

/** One service CIDR, such as `10.96.0.0/16` or `fd00:10:96::/112`. */
export class AddressRange {
  readonly family: IpFamily;
  readonly #cidr: string;
  readonly #base: bigint;
  readonly #size: bigint;

  /** Throws AssertionError if `cidr` is invalid or too small. The caller must validate it first. */
  constructor(cidr: string) {
    const block = must(parseRange(cidr), () => `invalid or too small service CIDR: ${cidr}`);
    this.family = block.family;
    this.#cidr = cidr;
    this.#base = block.base;
    this.#size = block.size;
  }

  /** Returns undefined if `cidr` is invalid or too small. */
  static of(cidr: string): AddressRange | undefined {
    return parseRange(cidr) === undefined ? undefined : new AddressRange(cidr);
  }

  /** The first usable address, which belongs to the `kubernetes` service. */
  get first(): string {
    return this.#at(1n);
  }

  /** Returns the reason why `ip` cannot be allocated from this range, or undefined if it can. */
  problemOf(ip: string): string | undefined {
    const address = ipOf(ip);
    const offset = address?.family === this.family ? address.value - this.#base : -1n;
    if (offset < 0n || offset >= this.#size) return 'the provided network does not match the current range';
    if (offset > 0n && offset < this.#size - 1n) return undefined;
    return `the provided IP (${ip}) is not in the valid range. The range of valid IPs is ${this.#cidr}`;
  }

  /**
   * Picks a random free address, or returns undefined if there is none. Low addresses are used last, so that
   * they stay available for explicit requests.
   */
  choose(random: Random, isTaken: (ip: string) => boolean): string | undefined {
    const size = Number(this.#size < chosenMax ? this.#size : chosenMax);
    const band = Math.min(Math.max(16, Math.floor(size / 16)), 256);
    const range = { from: 1, to: size - 2, band };
    const offset = chooseFree(random, range, (one) => isTaken(this.#at(BigInt(one))));
    return offset === undefined ? undefined : this.#at(BigInt(offset));
  }

  #at(offset: bigint): string {
    return ipText({ family: this.family, value: this.#base + offset });
  }
}

function parseRange(
  cidr: string,
): { readonly family: IpFamily; readonly base: bigint; readonly size: bigint } | undefined {
  const block = parseCidr(cidr);
  const address = ipOf(cidr.split('/')[0]!);
  if (block === undefined || address === undefined) return undefined;
  const size = 2n ** BigInt(block.ip.length * 8 - block.bits);
  return size < sizeMin ? undefined : { family: address.family, base: (address.value / size) * size, size };
}
