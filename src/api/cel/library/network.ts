import { equalBytes } from '../../../base/bytes.ts';
import { formatIp, isMapped, parseStrictIp } from '../../../base/ip.ts';
import { exactly, plus, scaled, traversal, traversalFactor } from '../cost.ts';
import type { Cost } from '../cost.ts';
import { EvaluationError } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { bool, int, opaque, string } from '../types.ts';
import type { TypeOf } from '../types.ts';
import { Foreign, sizeOf } from '../values.ts';

/** An IP address of 4 or 16 bytes. */
export class Address extends Foreign {
  readonly typeName = 'net.IP';
  readonly bytes: Uint8Array;
  constructor(bytes: Uint8Array) {
    super();
    this.bytes = bytes;
  }
  override get size(): number {
    return this.bytes.length;
  }
  equals(other: Foreign): boolean {
    return other instanceof Address && equalBytes(this.bytes, other.bytes);
  }
}

export class Cidr extends Foreign {
  readonly typeName = 'net.CIDR';
  readonly address: Address;
  /** The prefix length in bits. */
  readonly prefix: number;
  constructor(address: Address, prefix: number) {
    super();
    this.address = address;
    this.prefix = prefix;
  }
  override get size(): number {
    return Math.ceil(this.prefix / 8);
  }
  equals(other: Foreign): boolean {
    return other instanceof Cidr && this.prefix === other.prefix && this.address.equals(other.address);
  }
  masked(): Cidr {
    const bytes = this.address.bytes.map((byte, index) => {
      const bits = Math.min(8, Math.max(0, this.prefix - index * 8));
      return byte & (0xff << (8 - bits));
    });
    return new Cidr(new Address(bytes), this.prefix);
  }
  contains(address: Address): boolean {
    if (address.bytes.length !== this.address.bytes.length) return false;
    return new Cidr(address, this.prefix).masked().equals(this.masked());
  }
}

const addressType: TypeOf<Address> = opaque('net.IP');
const cidrType: TypeOf<Cidr> = opaque('net.CIDR');
const readCost = traversal(0);

/**
 * The cost of comparing the prefix bytes. `reads` adds parsing a string argument, and `isCidr` adds comparing
 * the masks.
 */
function containsCost(reads: boolean, isCidr: boolean): Cost {
  const bytes = { min: 4, max: 16 };
  const own = (size: number): number =>
    Math.ceil(2 * size * traversalFactor) + (isCidr ? Math.ceil(size * traversalFactor) + 1 : 0);
  return {
    actual: ([cidr, other]) => own(sizeOf(cidr!)) + (reads ? Math.ceil(sizeOf(other!) * traversalFactor) : 0),
    estimate([, other]) {
      let cost = scaled(plus(bytes, bytes), traversalFactor);
      if (isCidr) cost = plus(plus(cost, scaled(bytes, traversalFactor)), exactly(1));
      return { cost: reads ? plus(cost, scaled(other!.size, traversalFactor)) : cost };
    },
  };
}

export const networkLibrary: Library = {
  ip: [global([string], addressType, addressOf, readCost), member([cidrType], addressType, (c) => c.address)],
  isIP: [global([string], bool, (text) => parseAddress(text) instanceof Address, readCost)],
  'ip.isCanonical': [
    global([string], bool, (text) => addressText(addressOf(text)) === text, traversal(0, 2)),
  ],
  family: [member([addressType], int, ({ bytes }) => (bytes.length === 4 ? 4n : 6n))],
  isUnspecified: [member([addressType], bool, ({ bytes }) => bytes.every((byte) => byte === 0))],
  isLoopback: [member([addressType], bool, isLoopback)],
  isLinkLocalMulticast: [member([addressType], bool, isLinkLocalMulticast)],
  isLinkLocalUnicast: [member([addressType], bool, isLinkLocalUnicast)],
  isGlobalUnicast: [member([addressType], bool, isGlobalUnicast)],
  cidr: [global([string], cidrType, cidrOf, readCost)],
  isCIDR: [global([string], bool, (text) => parseCidr(text) instanceof Cidr, readCost)],
  containsIP: [
    member(
      [cidrType, string],
      bool,
      (cidr, text) => cidr.contains(addressOf(text)),
      containsCost(true, false),
    ),
    member([cidrType, addressType], bool, (cidr, one) => cidr.contains(one), containsCost(false, false)),
  ],
  containsCIDR: [
    member([cidrType, string], bool, (cidr, text) => covers(cidr, cidrOf(text)), containsCost(true, true)),
    member([cidrType, cidrType], bool, covers, containsCost(false, true)),
  ],
  masked: [member([cidrType], cidrType, (cidr) => cidr.masked())],
  prefixLength: [member([cidrType], int, ({ prefix }) => BigInt(prefix))],
  string: [
    global([addressType], string, addressText),
    global([cidrType], string, ({ address, prefix }) => `${addressText(address)}/${prefix}`),
  ],
};

function covers(cidr: Cidr, other: Cidr): boolean {
  return cidr.prefix <= other.prefix && cidr.contains(other.address);
}

function addressOf(text: string): Address {
  const address = parseAddress(text);
  if (address instanceof Address) return address;
  throw new EvaluationError(
    `IP Address ${JSON.stringify(text)} parse error during conversion from string: ${address}`,
  );
}

function cidrOf(text: string): Cidr {
  const cidr = parseCidr(text);
  if (cidr instanceof Cidr) return cidr;
  throw new EvaluationError(`network address parse error during conversion from string: ${cidr}`);
}

/** Parses an address, or returns an error message. */
function parseAddress(text: string): Address | string {
  if (text.includes(':') && text.includes('%'))
    return `IP address ${JSON.stringify(text)} with zone value is not allowed`;
  const bytes = parseStrictIp(text);
  if (bytes === undefined) return `ParseAddr(${JSON.stringify(text)}): unable to parse IP`;
  if (isMapped(bytes)) return `IPv4-mapped IPv6 address ${JSON.stringify(text)} is not allowed`;
  return new Address(Uint8Array.from(bytes));
}

function addressText({ bytes }: Address): string {
  return formatIp([...bytes]);
}

function parseCidr(text: string): Cidr | string {
  const slash = text.lastIndexOf('/');
  const problem = `netip.ParsePrefix(${JSON.stringify(text)}): `;
  if (slash < 0) return `${problem}no '/'`;
  const address = parseAddress(text.slice(0, slash));
  if (typeof address === 'string') return problem + address;
  const bits = text.slice(slash + 1);
  if (!/^(?:0|[1-9]\d{0,2})$/.test(bits)) return `${problem}bad bits after slash: ${JSON.stringify(bits)}`;
  if (Number(bits) > address.bytes.length * 8) return `${problem}prefix length out of range`;
  return new Cidr(address, Number(bits));
}

function isLoopback({ bytes }: Address): boolean {
  if (bytes.length === 4) return bytes[0] === 127;
  return bytes.every((byte, index) => byte === (index === 15 ? 1 : 0));
}

function isLinkLocalMulticast({ bytes }: Address): boolean {
  if (bytes.length === 4) return bytes[0] === 224 && bytes[1] === 0 && bytes[2] === 0;
  return bytes[0] === 0xff && (bytes[1]! & 0x0f) === 2;
}

function isLinkLocalUnicast({ bytes }: Address): boolean {
  if (bytes.length === 4) return bytes[0] === 169 && bytes[1] === 254;
  return bytes[0] === 0xfe && (bytes[1]! & 0xc0) === 0x80;
}

function isGlobalUnicast(address: Address): boolean {
  const { bytes } = address;
  const isBroadcast = bytes.length === 4 && bytes.every((byte) => byte === 255);
  const isMulticast = bytes.length === 4 ? (bytes[0]! & 0xf0) === 0xe0 : bytes[0] === 0xff;
  const isUnspecified = bytes.every((byte) => byte === 0);
  return (
    !isBroadcast && !isMulticast && !isUnspecified && !isLoopback(address) && !isLinkLocalUnicast(address)
  );
}
