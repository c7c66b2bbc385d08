import { ipOf, ipText, legacyCidrProblems } from '../../api/formats/ip.ts';
import type { IpFamily } from '../../api/formats/ip.ts';
import { assert, must } from '../../base/assert.ts';
import { parseIpAddress, parseIpPrefix } from '../../linux/command-values.ts';
import type { IpAddress, IpPrefix } from '../../linux/command-values.ts';

/** Host numbers are part of interface names, which limits their length. No node runs more pods than this. */
const hostsMax = 65_534;

/** Returns why `cidr` cannot be a node's pod CIDR, or undefined if it can. */
export function podCidrProblem(cidr: string): string | undefined {
  const [problem] = legacyCidrProblems(cidr);
  return problem ?? (hostBitsOf(cidr) < 2 ? 'must have at least four addresses' : undefined);
}

/** One node's pod addresses in one IP family. Host number 1 is the node itself. */
export class AddressBlock {
  readonly cidr: IpPrefix;
  readonly family: IpFamily;
  readonly prefixLength: number;
  /** The highest usable host number. */
  readonly lastHost: number;
  readonly #base: bigint;

  constructor(cidr: string) {
    const problem = podCidrProblem(cidr);
    assert(problem === undefined, () => `invalid CIDR ${JSON.stringify(cidr)}: ${problem}`);
    this.cidr = must(parseIpPrefix(cidr));
    const [address = '', length = ''] = this.cidr.split('/');
    const { family, value } = must(ipOf(address));
    this.family = family;
    this.prefixLength = Number(length);
    this.#base = value;
    // The last address is the broadcast address.
    this.lastHost = Math.min(2 ** hostBitsOf(cidr) - 2, hostsMax);
  }

  /** The node's own address on the bridge, and the pods' default gateway. */
  get gateway(): IpAddress {
    return this.at(1);
  }

  /** Reports whether a pod can have `address`. The gateway is excluded, because it is the node itself. */
  isPod(address: IpAddress): boolean {
    const { family, value } = must(ipOf(address));
    return family === this.family && value >= this.#base + 2n && value <= this.#base + BigInt(this.lastHost);
  }

  at(host: number): IpAddress {
    return must(parseIpAddress(ipText({ family: this.family, value: this.#base + BigInt(host) })));
  }
}

function hostBitsOf(cidr: string): number {
  return (cidr.includes(':') ? 128 : 32) - Number(cidr.split('/')[1]);
}
