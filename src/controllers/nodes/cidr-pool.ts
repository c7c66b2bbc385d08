import { ipOf, ipText, parseCidr, type IpFamily } from '../../api/formats/ip.ts';
import { must } from '../../base/assert.ts';

/** Prefix length of a node's CIDR: kube-controller-manager's `--node-cidr-mask-size-ipv4` and `-ipv6`. */
const nodeBits: Readonly<Record<IpFamily, number>> = { IPv4: 24, IPv6: 64 };
/**
 * Maximum number of node CIDRs in a pool. It exceeds the size of any cluster, and is needed because an IPv6
 * range can hold vastly more.
 */
const blocksMax = 65_536;

/**
 * Allocates node CIDRs from the cluster CIDR. A block is one of the equally sized subnets into which the
 * cluster CIDR is divided.
 */
export class CidrPool {
  readonly #family: IpFamily;
  readonly #base: bigint;
  readonly #blockBits: number;
  readonly #hostBits: bigint;
  readonly #count: number;
  /**
   * Reference counts by block index. Externally assigned CIDRs may overlap, so a block can have several
   * users.
   */
  readonly #refCounts = new Map<number, number>();
  #next = 0;

  /** A range smaller than a node's block forms one block. @throws AssertionError if `cidr` is invalid */
  constructor(cidr: string) {
    const { family, base, bits, length } = must(blockOf(cidr), () => `invalid CIDR: ${cidr}`);
    this.#family = family;
    this.#base = base;
    this.#blockBits = Math.max(bits, nodeBits[family]);
    this.#hostBits = BigInt(length - this.#blockBits);
    this.#count = Math.min(blocksMax, 2 ** (this.#blockBits - bits));
  }

  /**
   * Returns `preferred` if it is a free block of this pool. Otherwise returns the next free block after the last one
   * returned, so that a node's addresses are not reused at once, or undefined if all are taken.
   */
  findFree(preferred?: string): string | undefined {
    const [preferredIndex] = preferred === undefined ? [] : this.#blocksOf(preferred);
    if (
      preferredIndex !== undefined &&
      !this.#refCounts.has(preferredIndex) &&
      this.#cidrOf(preferredIndex) === preferred
    )
      return preferred;
    for (let tried = 0; tried < this.#count; tried++) {
      const index = (this.#next + tried) % this.#count;
      if (this.#refCounts.has(index)) continue;
      this.#next = (index + 1) % this.#count;
      return this.#cidrOf(index);
    }
    return undefined;
  }

  /** Reports whether `block` belongs to this pool and has exactly one user. */
  isExclusive(block: string): boolean {
    const [index] = this.#blocksOf(block);
    return index !== undefined && this.#refCounts.get(index) === 1;
  }

  occupy(cidr: string): void {
    for (const index of this.#blocksOf(cidr))
      this.#refCounts.set(index, (this.#refCounts.get(index) ?? 0) + 1);
  }

  release(cidr: string): void {
    for (const index of this.#blocksOf(cidr)) {
      const remaining = (this.#refCounts.get(index) ?? 1) - 1;
      if (remaining === 0) this.#refCounts.delete(index);
      else this.#refCounts.set(index, remaining);
    }
  }

  #cidrOf(index: number): string {
    const value = this.#base + (BigInt(index) << this.#hostBits);
    return `${ipText({ family: this.#family, value })}/${this.#blockBits}`;
  }

  /** Yields the blocks that `cidr` overlaps. A node may have a preassigned CIDR of any size. */
  *#blocksOf(cidr: string): Iterable<number> {
    const block = blockOf(cidr);
    if (block?.family !== this.#family) return;
    const last = block.base + (1n << BigInt(block.length - block.bits)) - 1n;
    const first = (block.base - this.#base) >> this.#hostBits;
    const end = (last - this.#base) >> this.#hostBits;
    const from = first < 0n ? 0 : Number(first);
    for (let index = from; index <= Number(end) && index < this.#count; index++) yield index;
  }
}

function blockOf(cidr: string): { family: IpFamily; base: bigint; bits: number; length: number } | undefined {
  const parsed = parseCidr(cidr);
  const address = ipOf(cidr.split('/', 1)[0]!);
  if (parsed === undefined || address === undefined) return undefined;
  const length = parsed.ip.length * 8;
  const hostBits = BigInt(length - parsed.bits);
  return { family: address.family, base: (address.value >> hostBits) << hostBits, bits: parsed.bits, length };
}
