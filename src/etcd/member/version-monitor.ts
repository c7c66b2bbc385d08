import { EtcdError } from '../errors.ts';
import { decideVersion, releaseIncompatibility } from '../membership/cluster-version.ts';
import type { Peers } from '../peer/peers.ts';
import { DataDirectoryError } from '../storage/data-directory.ts';
import type { MemberContext } from './context.ts';
import type { EtcdServer } from './etcd-server.ts';
import type { LocalState } from './local-state.ts';

/** Keeps the cluster version consistent with the releases that the members run (etcd's version monitor). */
export class VersionMonitor {
  readonly #context: MemberContext;
  readonly #server: EtcdServer;
  readonly #state: LocalState;
  readonly #peers: Peers;
  #proposing = false;

  constructor(context: MemberContext, server: EtcdServer, state: LocalState, peers: Peers) {
    this.#context = context;
    this.#server = server;
    this.#state = state;
    this.#peers = peers;
  }

  /**
   * On the leader, proposes a new cluster version if one is due. Call it whenever an input may have changed.
   */
  reconcile(): void {
    const { platform, lifecycle } = this.#context;
    const server = this.#server;
    if (lifecycle.stopped || !server.leading || this.#proposing) return;
    const releases = server
      .members()
      .map(({ id }) => (id === server.id ? server.release : this.#peers.releaseOf(id)));
    const decision = decideVersion(this.#state.machine.membership, releases);
    if (decision === undefined) return;
    this.#proposing = true;
    server.propose(decision, { onlyInTerm: server.term }).then(
      () => {
        this.#proposing = false;
        this.reconcile();
      },
      (error: unknown) => {
        this.#proposing = false;
        if (!(error instanceof EtcdError)) throw error;
        platform.logger.debug('failed to update cluster version', { error: error.message });
      },
    );
  }

  /**
   * Stops the member if its release is incompatible with the cluster version, whose entries it may not
   * understand.
   */
  checkRelease(): void {
    const problem = releaseIncompatibility(this.#server.release, this.#server.clusterVersion);
    if (problem !== undefined) this.#context.lifecycle.fail(new DataDirectoryError(problem));
  }
}
