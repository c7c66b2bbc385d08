/**
 * Recognizes the validation errors that an older version of Kubernetes does not have. The simulated API server still
 * has these rules, so an object is either repaired without changing its meaning, or not simulated.
 */

import type { ManifestError } from '../../src/api/manifests/manifest.ts';
import { formatIp, isMapped, maskedIp, parseCidr, parseIp } from '../../src/base/ip.ts';
import { lifecycleError, lifecycleOf } from './api-lifecycle.ts';
import type { Manifest } from './manifest.ts';
import { minorOf, simulatedVersion } from './newer-api.ts';

export interface NewerRule {
  /** The first minor version that rejects the object. */
  readonly minor: number;
  readonly isRepaired: boolean;
}

/** The feature gate StrictIPCIDRValidation. ServiceCIDRs and IPAddresses have always been strict. */
const strictAddress =
  /^(?!ServiceCIDR|IPAddress).*Invalid value: "([^"]+)": must not (?:have leading 0s|have bits set beyond|(?:be|have) an IPv4-mapped)/;

const strictAddressMinor = 36;

/** Returns the rule of an error if `version` lacks it. It repairs `object` in place, so that the runs get that too. */
export function newerRule(
  object: Manifest['object'],
  { message }: ManifestError,
  version: string | undefined,
): NewerRule | undefined {
  if (version === undefined || lifecycleError(object, version) !== undefined) return undefined;
  const { removed = Infinity } = lifecycleOf(object) ?? {};
  if (removed <= minorOf(simulatedVersion)) return { minor: removed, isRepaired: false };
  const address = strictAddress.exec(message)?.[1];
  if (address === undefined || minorOf(version) >= strictAddressMinor) return undefined;
  return { minor: strictAddressMinor, isRepaired: replace(object, address, canonical(address)) };
}

function canonical(address: string): string {
  const cidr = parseCidr(address);
  const given = cidr === undefined ? parseIp(address)! : maskedIp(cidr);
  const ip = isMapped(given) ? given.slice(12) : given;
  return formatIp(ip) + (cidr === undefined ? '' : `/${cidr.bits - 8 * (given.length - ip.length)}`);
}

/** Replaces a value at any depth, also in a list with commas. Returns whether anything changed. */
function replace(object: object, from: string, to: string): boolean {
  const changes = Object.entries(object).map(([key, item]: [string, unknown]) => {
    if (typeof item !== 'string') return typeof item === 'object' && item !== null && replace(item, from, to);
    const text = item.replaceAll(/[^,\s]+/g, (word) => (word === from ? to : word));
    return text !== item && Reflect.set(object, key, text);
  });
  return changes.includes(true);
}
