/**
 * Makes a successor (membership/succession.ts) exchange claims with whatever runs at its former members' addresses.
 * Both sides of an exchange apply the same rule, and the loser stops.
 *
 * Invariant: a sole member listens on its peer address before its first exchange, and starts Raft only after it. So
 * of two successors that can reach each other, the loser never has a leader after the winner has one.
 */

import type { Address, Identity } from '../../platform/network.ts';
import { addressesOf } from '../membership/cluster.ts';
import { queryMembers, untilSettled } from '../membership/joining.ts';
import { ClusterReplacedError, replacedReasonOf } from '../membership/replaced-clusters.ts';
import { addressText, claimOf, distinctAddresses, losesTo, type Claim } from '../membership/succession.ts';
import type { MemberContext } from './context.ts';
import type { LocalState } from './local-state.ts';

/** The pause between two rounds of exchanges. */
const intervalMillis = 1000;
/** The minimum wait of a first start, so that a successor at an address that this one does not know finds it. */
const firstWaitMillis = 1.5 * intervalMillis;
/** How long a restart waits for silent hosts. The first start waits until each query has timed out. */
const restartWaitMillisMax = 2000;

export class SuccessionWatch {
  readonly #context: MemberContext;
  readonly #state: LocalState;
  readonly #lastIndex: () => number;
  readonly #stop = new AbortController();
  /** The members of the clusters that have lost to this one. They may have joined after this one's data was saved. */
  #discovered: readonly Address[] = [];
  /** The exchanges in progress, by address. */
  readonly #pending = new Map<string, Promise<void>>();
  #isPolling = false;

  constructor(context: MemberContext, state: LocalState, lastIndex: () => number) {
    this.#context = context;
    this.#state = state;
    this.#lastIndex = lastIndex;
  }

  /** Undefined while a joining member has no state, because it does not know yet which cluster it has joined. */
  get claim(): Claim | undefined {
    const { appliedIndex, machine } = this.#state;
    if (appliedIndex === 0) return undefined;
    const size = { lastIndex: this.#lastIndex(), members: machine.membership.members() };
    return claimOf(this.#context.clusterId, machine.succession, size);
  }

  /** Whether `start` must be called, and awaited before Raft starts. */
  get isSuccessor(): boolean {
    return this.#state.machine.succession !== undefined;
  }

  /** Starts the exchanges. Resolves when this member may start Raft, or has stopped. */
  async start(): Promise<void> {
    const { clock } = this.#context.platform;
    const { hasLed = false, hasPeers = false } = this.claim ?? {};
    const round = this.#exchangeWithAll();
    this.poll();
    if (hasPeers) return;
    if (hasLed) await untilSettled(clock, [round], restartWaitMillisMax);
    else await Promise.all([round, clock.sleep(firstWaitMillis, this.#stop.signal)]);
  }

  /** Starts the periodic exchanges, once. A joining member learns only from a snapshot that it is in a successor. */
  poll(): void {
    if (this.#isPolling || !this.isSuccessor) return;
    this.#isPolling = true;
    void this.#repeat();
  }

  /** Adds the address of an unknown member with this cluster's ID. A forced member's log may lack its addition. */
  discover(address: Address): void {
    if (this.isSuccessor) this.#discovered = distinctAddresses([...this.#discovered, address]);
  }

  stop(): void {
    this.#stop.abort();
  }

  /** Handles the claim in a peer's query. Where peers are authenticated, only a server can stop this member. */
  receive(other: Claim, sender: Identity | undefined): void {
    const { peerGroup } = this.#context.options;
    if (peerGroup === undefined || sender?.groups.includes(peerGroup) === true) this.#compare(other);
  }

  async #repeat(): Promise<void> {
    const { clock } = this.#context.platform;
    while (await clock.sleep(intervalMillis, this.#stop.signal)) void this.#exchangeWithAll();
  }

  async #exchangeWithAll(): Promise<void> {
    const { membership, succession } = this.#state.machine;
    const current = new Set(addressesOf(membership.members()).map(addressText));
    const addresses = [...(succession?.formerPeers ?? []), ...this.#discovered];
    for (const address of addresses) {
      const key = addressText(address);
      if (!current.has(key) && !this.#pending.has(key)) this.#pending.set(key, this.#exchange(address));
    }
    const discovered = this.#discovered.length;
    await Promise.all(this.#pending.values());
    if (this.#discovered.length > discovered) await this.#exchangeWithAll();
  }

  async #exchange(address: Address): Promise<void> {
    const { platform } = this.#context;
    const response = await queryMembers(platform, address, this.claim).catch((error: unknown) => {
      platform.logger.debug('failed to query a former member', { host: address.host, error: String(error) });
    });
    this.#pending.delete(addressText(address));
    const [own, other] = [this.claim, response?.claim];
    if (own === undefined || other === undefined) return;
    this.#compare(other);
    if (losesTo(other, own))
      this.#discovered = distinctAddresses([...this.#discovered, ...addressesOf(response!.members)]);
  }

  #compare(other: Claim): void {
    const { platform, options, lifecycle } = this.#context;
    const own = this.claim;
    if (own === undefined || lifecycle.stopped || !losesTo(own, other)) return;
    platform.logger.error("another cluster has taken the place of this member's", {
      cluster: own.id,
      successor: other.id,
      revision: this.#state.machine.store.revision,
    });
    lifecycle.fail(new ClusterReplacedError(replacedReasonOf(options)));
  }
}
