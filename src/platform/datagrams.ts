import type { Address } from './network.ts';

/**
 * UDP sockets. The simulator has no UDP, so this is not part of the Platform and is passed to the components
 * that need it.
 */
export interface Datagrams {
  /**
   * Binds a socket; port 0 selects a free port. Rejects with a NetworkError that names the address.
   * Undeliverable datagrams are dropped silently.
   */
  open(address: Address, receive: (bytes: Uint8Array, from: Address) => void): Promise<DatagramSocket>;
}

export interface DatagramSocket {
  readonly address: Address;
  send(bytes: Uint8Array, to: Address): void;
  /** Closes the socket. Idempotent. */
  close(): Promise<void>;
}
