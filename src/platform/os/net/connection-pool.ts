/**
 * A bounded set of accepted connections that no client can monopolize. A full pool never rejects a new connection,
 * whose owner is still unknown. It evicts an old one of the client that has the most.
 *
 * A client is an address together with what its connections have shown so far. So a program that leaks connections
 * displaces only its own, even if it shares its address with an agent, a peer or the administrator.
 */

import { must } from '../../../base/assert.ts';

/** How many of a client's oldest connections are compared to find the least used. */
const candidatesMax = 32;

export interface Connection {
  readonly address: string;
  readonly port: number;
  /** Set after a TLS handshake: the user of a verified certificate, or '' without one. */
  readonly user: string | undefined;
  readonly receivedBytes: number;
  /** Closes the connection, and deletes it from its pools before returning. */
  evict(): void;
}

export class ConnectionPool {
  readonly capacity: number;
  /** The connections of each client, oldest first. */
  readonly #clients = new Map<string, Set<Connection>>();
  readonly #entries = new Map<Connection, { readonly client: string; readonly weight: number }>();
  #used = 0;

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  /** Adds a connection that takes `weight` of the capacity. Call it again when its user becomes known. */
  add(connection: Connection, weight: number): void {
    this.delete(connection);
    const client = clientOf(connection);
    this.#entries.set(connection, { client, weight });
    this.#clients.getOrInsertComputed(client, () => new Set<Connection>()).add(connection);
    this.#used += weight;
  }

  delete(connection: Connection): void {
    const entry = this.#entries.get(connection);
    if (entry === undefined) return;
    this.#entries.delete(connection);
    this.#used -= entry.weight;
    const connections = must(this.#clients.get(entry.client));
    connections.delete(connection);
    if (connections.size === 0) this.#clients.delete(entry.client);
  }

  /** The share of the capacity that is in use. */
  get load(): number {
    return this.#used / this.capacity;
  }

  /** Returns the number of connections that the client of `connection` has. */
  countOf(connection: Connection): number {
    return this.#clients.get(this.#entries.get(connection)?.client ?? '')?.size ?? 0;
  }

  /** Returns the connection to evict next. The pool must not be empty. */
  chooseVictim(): Connection {
    // A socket has no event for its first bytes that leaves them unread, so they are noticed only here.
    for (const connection of this.#largestClient()) {
      const { client, weight } = must(this.#entries.get(connection));
      if (client === clientOf(connection)) break;
      this.add(connection, weight);
    }
    const connections = this.#largestClient();
    // The newer half has had no time to be used.
    let candidates = Math.min(candidatesMax, connections.size / 2);
    let victim: Connection | undefined;
    for (const connection of connections) {
      if (victim === undefined || connection.receivedBytes < victim.receivedBytes) victim = connection;
      if (--candidates <= 0) break;
    }
    return must(victim);
  }

  #largestClient(): ReadonlySet<Connection> {
    let largest = new Set<Connection>();
    for (const connections of this.#clients.values())
      if (connections.size > largest.size) largest = connections;
    return largest;
  }
}

function clientOf({ address, user, receivedBytes }: Connection): string {
  if (user !== undefined) return `${address} user ${user}`;
  return `${address} ${receivedBytes === 0 ? 'silent' : 'unidentified'}`;
}
