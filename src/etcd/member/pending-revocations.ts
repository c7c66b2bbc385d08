import type { LeaseId } from '../../mvcc/types.ts';
import type { Index } from '../../raft/types.ts';
import type { LocalState } from './local-state.ts';
import { decodeProposal, isKeyProposal } from './proposal-codec.ts';

/**
 * Finds the leases that committed entries will revoke once they are applied. A renewal of any other lease need
 * not wait for those entries. It holds at most one ID per entry of a backlog.
 */
export class PendingRevocations {
  readonly #state: Pick<LocalState, 'log' | 'appliedIndex'>;
  readonly #leases = new Set<LeaseId>();
  /** The last entry that was examined. */
  #scanned = 0;

  constructor(state: Pick<LocalState, 'log' | 'appliedIndex'>) {
    this.#state = state;
  }

  /** Reports whether an unapplied entry up to the committed index `index` may revoke the lease. */
  mayRevoke(id: LeaseId, index: Index): boolean {
    const { log, appliedIndex } = this.#state;
    if (this.#scanned <= appliedIndex) {
      this.#leases.clear();
      this.#scanned = appliedIndex;
    }
    for (const entry of this.#scanned < index ? log.entries(this.#scanned + 1) : []) {
      if (entry.index > index) break;
      this.#scanned = entry.index;
      if (entry.type !== 'normal' || entry.data.length === 0 || isKeyProposal(entry.data)) continue;
      const { request } = decodeProposal(entry.data);
      if (request.type === 'lease-revoke') this.#leases.add(request.id);
    }
    // The followers may have committed entries that are not in the leader's own log yet.
    return this.#scanned < index || this.#leases.has(id);
  }
}
