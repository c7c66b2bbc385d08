import type { IpFamily } from '../../api/formats/ip.ts';
import { ipOf, ipText, parseCidr } from '../../api/formats/ip.ts';
import { must } from '../../base/assert.ts';
import type { Random } from '../../platform/random.ts';
import { chooseFree } from './free-number.ts';

/** Room for a service besides the first and the last address. */
const sizeMin = 4n;
/** Of a larger block the rest is for who asks. */
const chosenMax = 2n ** 20n;

/** One block of cluster IPs: `10.96.0.0/16` or `fd00:10:96::/112`. */
export class AddressRange {
  readonly family: IpFamily;
  readonly #cidr: string;
  readonly #base: bigint;
  readonly #size: bigint;

  /** @throws AssertionError if `cidr` is no block with room for a service: who starts the server checks that first. */
  constructor(cidr: string) {
    const block = must(blockOf(cidr), () => `not a range with room for services: ${cidr}`);
    this.family = block.family;
    this.#cidr = cidr;
    this.#base = block.base;
    this.#size = block.size;
  }

  /** undefined: it is no block with room for a service. */
  static of(cidr: string): AddressRange | undefined {
    return blockOf(cidr) === undefined ? undefined : new AddressRange(cidr);
  }

  /** The lowest address of a service: the one of the API server itself. */
  get first(): string {
    return this.#at(1n);
  }

  /** Why nobody can have that address, if so. */
  problemOf(ip: string): string | undefined {
    const address = ipOf(ip);
    const offset = address?.family === this.family ? address.value - this.#base : -1n;
    if (offset < 0n || offset >= this.#size) return 'the provided network does not match the current range';
    if (offset > 0n && offset < this.#size - 1n) return undefined;
    return `the provided IP (${ip}) is not in the valid range. The range of valid IPs is ${this.#cidr}`;
  }

  /** A free one by chance, low ones last, so that they stay for who asks; undefined: there is none. */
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

function blockOf(
  cidr: string,
): { readonly family: IpFamily; readonly base: bigint; readonly size: bigint } | undefined {
  const block = parseCidr(cidr);
  const address = ipOf(cidr.split('/')[0]!);
  if (block === undefined || address === undefined) return undefined;
  const size = 2n ** BigInt(block.ip.length * 8 - block.bits);
  return size < sizeMin ? undefined : { family: address.family, base: (address.value / size) * size, size };
}
