import type { Timing } from '../../src/cluster/timing.ts';
import { retentionMillis } from './object-history.ts';

/**
 * What the servers could know of a host, according to the World and not to any component.
 *
 * - `sound`: it works, and has faultless links to all servers that are not silent.
 * - `silent`: nothing that it sends arrives at another server.
 * - `audible`: an agent that has a faultless link to a sound server, but not to all servers.
 * - `excused`: an agent that is restarting on purpose since it was last sound.
 * - `cut-off`: a server that does not receive from a majority.
 * - `impaired`: anything else, about which servers may come to either conclusion.
 */
export type Contact = 'sound' | 'silent' | 'audible' | 'excused' | 'cut-off' | 'impaired';

export interface Contacts {
  readonly agents: ReadonlyMap<string, Contact>;
  readonly servers: ReadonlyMap<string, Contact>;
  /** The round trips between two agents' pods that are not faultless, by `FROM TO`. */
  readonly podPaths: ReadonlyMap<string, 'blocked' | 'impaired'>;
  /** The agents whose own process and machine work, whatever their links. */
  readonly working: ReadonlySet<string>;
  /** The store's leader. */
  readonly leader: string | undefined;
  /** False while the cluster's setting turns suspicion off. */
  readonly suspects: boolean;
  readonly timing: Timing;
  /** An agent may have returned since this sample. */
  isSilentNow(agent: string): boolean;
}

/** The recent contacts, one for each tick. It stays empty unless the scenario sets `suspicion`. */
export class ContactLog {
  readonly #samples: { readonly atMillis: number; readonly contacts: Contacts }[] = [];

  add(contacts: Contacts, atMillis: number): void {
    this.#samples.push({ atMillis, contacts });
    if (this.#samples[0]!.atMillis < atMillis - retentionMillis) this.#samples.shift();
  }

  at(millis: number): Contacts | undefined {
    return this.#samples.findLast(({ atMillis }) => atMillis <= millis)?.contacts;
  }

  /** Returns how long `holds` had been true at `untilMillis`, or 0 if it was false. */
  heldMillis(untilMillis: number, holds: (contacts: Contacts) => boolean): number {
    const last = this.#samples.findLastIndex(
      ({ atMillis, contacts }) => atMillis <= untilMillis && !holds(contacts),
    );
    return Math.max(0, untilMillis - (this.#samples[last + 1]?.atMillis ?? Infinity));
  }
}
