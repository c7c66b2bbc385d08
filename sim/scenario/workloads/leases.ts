import { assert } from '../../../src/base/assert.ts';
import type { EtcdClient, LeaseId } from '../../../src/etcd/client/client.ts';
import { noLease } from '../../../src/mvcc/types.ts';
import type { LeaseFact } from '../../cluster/observations.ts';
import type { Session, WorkloadContext } from './workload.ts';

type LeaseOutcome = (LeaseFact & { readonly type: 'lease-return' })['outcome'];

/** Makes one client's lease calls, one at a time, and reports them to the observation bus. */
export class LeaseHolder {
  readonly #session: Session;
  readonly #context: WorkloadContext;

  constructor(session: Session, context: WorkloadContext) {
    this.#session = session;
    this.#context = context;
  }

  /** Grants a lease. Returns undefined if the call failed or its outcome is unknown. */
  async grant(ttlSeconds: number): Promise<LeaseId | undefined> {
    const granted = await this.#call('grant', noLease, async (etcd) => {
      const { id, ttlSeconds: given } = await etcd.leaseGrant(ttlSeconds);
      return { type: 'granted', lease: id, ttlSeconds: given } as const;
    });
    return granted?.type === 'granted' ? granted.lease : undefined;
  }

  /** Renews a lease. Returns its TTL in seconds, 0 if it does not exist, or undefined if the call failed. */
  async keepAlive(lease: LeaseId): Promise<number | undefined> {
    const renewed = await this.#call('keep-alive', lease, async (etcd) => {
      return { type: 'renewed', ttlSeconds: await etcd.leaseKeepAlive(lease) } as const;
    });
    return renewed?.type === 'renewed' ? renewed.ttlSeconds : undefined;
  }

  async revoke(lease: LeaseId): Promise<boolean> {
    const revoked = await this.#call('revoke', lease, async (etcd) => {
      await etcd.leaseRevoke(lease);
      return { type: 'revoked' } as const;
    });
    return revoked?.type === 'revoked';
  }

  async #call(
    call: 'grant' | 'keep-alive' | 'revoke',
    lease: LeaseId,
    send: (etcd: EtcdClient) => Promise<LeaseOutcome>,
  ): Promise<LeaseOutcome | undefined> {
    const session = this.#session;
    const { bus } = this.#context;
    if ((await session.open()) === undefined) return undefined;
    const { client } = session;
    bus.emit({ type: 'lease-call', client, call, lease });
    let unknown = false;
    const outcome = await session.request(send, (error) => {
      unknown = error.outcomeUnknown;
    });
    assert(outcome === undefined || !unknown, 'a lease call produced both a response and an error');
    bus.emit({
      type: 'lease-return',
      client,
      outcome: outcome ?? { type: unknown ? 'unknown' : 'refused' },
    });
    return outcome;
  }
}
