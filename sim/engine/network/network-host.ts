import type { Identity } from '../../../src/platform/network.ts';

/** The network's view of a host. */
export interface NetworkHost {
  readonly name: string;
  /** The identity that the host presents in mutual TLS. */
  readonly identity: Identity | undefined;
  /** A host without power does not respond at all, not even to refuse a connection. */
  readonly hasPower: boolean;
  /** The host whose links this one uses, which is usually itself. */
  readonly machine: NetworkHost;
}
