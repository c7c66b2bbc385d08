import { networkInterfaces } from 'node:os';

import { AddressRange } from '../../../apiserver/services/address-range.ts';
import type { PortRange } from '../../../apiserver/services/port-range.ts';
import type { ApiServerFlags } from './flag-table.ts';
import { http2StreamsMax } from '../../../cluster/http2.ts';
import { listValue } from '../flag-set.ts';
import { usageError, integerOption } from '../../../host/options.ts';

/** Reads `--service-cluster-ip-range`: one CIDR, or one per IP family. */
export function readServiceRanges(flags: ApiServerFlags): readonly string[] {
  const cidrs = listValue(flags['service-cluster-ip-range']);
  const families = cidrs.map((cidr) => AddressRange.of(cidr)?.family);
  for (const [i, family] of families.entries()) {
    if (family === undefined)
      throw usageError(
        `invalid --service-cluster-ip-range "${cidrs[i]}": expected a CIDR with room for Service addresses`,
      );
  }
  if (cidrs.length === 1 || (cidrs.length === 2 && families[0] !== families[1])) return cidrs;
  throw usageError('invalid --service-cluster-ip-range: expected one CIDR, or one IPv4 and one IPv6 CIDR');
}

/** Parses a port range of the form `30000-32767` or `30000+2767`. */
export function parseNodePortRange(text: string): PortRange {
  const [, from = '', sign = '', to = ''] = /^(\d+)([-+])(\d+)$/.exec(text) ?? [];
  const last = sign === '+' ? Number(from) + Number(to) : Number(to);
  if (from === '' || Number(from) < 1 || last > 65_535 || last < Number(from))
    throw usageError(`invalid --service-node-port-range "${text}": expected a range such as 30000-32767`);
  return { from: Number(from), to: last };
}

export function readMaxInflight(flags: ApiServerFlags): number {
  const parts = (['max-requests-inflight', 'max-mutating-requests-inflight'] as const).map((flag) =>
    integerOption(`--${flag}`, String(flags[flag]), 0, 1_000_000),
  );
  return parts.reduce((sum, part) => sum + part, 0);
}

export function readMaxStreams({ 'http2-max-streams-per-connection': streams }: ApiServerFlags): number {
  if (streams === undefined) return http2StreamsMax;
  return integerOption('--http2-max-streams-per-connection', String(streams), 1, 2 ** 31);
}

/** Returns `bindAddress` or, if it is a wildcard, the host's first external IPv4 address. */
export function defaultAdvertiseAddress(bindAddress: string): string {
  if (bindAddress !== '0.0.0.0' && bindAddress !== '::' && bindAddress !== '') return bindAddress;
  const addresses = Object.values(networkInterfaces()).flatMap((found) => found ?? []);
  return addresses.find(({ internal, family }) => !internal && family === 'IPv4')?.address ?? '127.0.0.1';
}
