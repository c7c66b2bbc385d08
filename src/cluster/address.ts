import type { Address } from '../platform/network.ts';

/** Returns `127.0.0.1:6443` or `[::1]:6443`. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns the URL of an API server or of a store member's peer port. Both always use TLS. */
export function httpsUrl(address: Address): string {
  return `https://${formatAddress(address)}`;
}
