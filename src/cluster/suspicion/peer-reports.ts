/** The request with which the store's leader finds out what another server has received from the nodes. */

import { err, ok, type Result } from '../../base/result.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress } from '../address.ts';
import type { PeerContact } from '../server/store.ts';
import type { ServerSettings } from '../settings.ts';
import { lateMillis, type Contact } from './decision.ts';

export const reportPath = '/drydock/heartbeats';

export interface PeerReport {
  readonly server: string;
  /** Absent if the server has just stalled, because heartbeats may then be waiting in its sockets. */
  readonly contacts?: readonly (readonly [string, Contact])[];
}

/** Servers that were planned together know each other's ports. Others share one, as their endpoints do. */
export function apiAddressOf(settings: ServerSettings, { name, host }: PeerContact): Address {
  const { members, apiServers, apiListen } = settings;
  const indexOf = (server: string): number => members.findIndex((member) => member.name === server);
  const isPlanned = apiServers.length === members.length && indexOf(name) >= 0;
  const planned = isPlanned ? apiServers.at(indexOf(name) - indexOf(settings.name)) : undefined;
  return planned?.host === host ? planned : { host, port: apiListen.port };
}

/** Returns a server's contacts by node, or the reason why it has not reported them. */
export async function fetchReport(
  platform: Platform,
  settings: ServerSettings,
  peer: PeerContact,
): Promise<Result<ReadonlyMap<string, Contact>, string>> {
  const address = apiAddressOf(settings, peer);
  const options = { tls: 'mutual', timeoutMillis: lateMillis, isShared: true } as const;
  const response = await tryHttpGet(platform, address, reportPath, options);
  const report = response?.status === 200 ? (JSON.parse(response.text) as PeerReport) : undefined;
  if (report?.server !== peer.name) return err(`${peer.name} does not respond at ${formatAddress(address)}`);
  return report.contacts === undefined ? err(`${peer.name} is overloaded`) : ok(new Map(report.contacts));
}
