import { describeCall, KvHistory, revisionOf, type KvCall } from '../../cluster/kv-history.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { operationsOf } from './involved-calls.ts';

/**
 * Checks that revisions never decrease on one connection to one member. A serializable read may lag behind
 * other members, but not behind the same member's earlier responses. `linearizable` checks the responses'
 * contents.
 */
export class NoTimeTravel implements Checker {
  readonly name = 'no-time-travel';
  readonly factTypes: readonly FactType[] = ['client-call', 'client-return'];
  exercised = false;
  readonly #history = new KvHistory();
  readonly #connections = new Map<string, string>();
  /** The highest revision returned on each connection. */
  readonly #newest = new Map<string, { readonly call: KvCall; readonly revision: number }>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type === 'client-call') {
      this.#history.call(observation.client, observation.operation, observation.atMillis, observation.node);
      if (observation.connection === undefined) this.#connections.delete(observation.client);
      else this.#connections.set(observation.client, observation.connection);
      return undefined;
    }
    if (observation.type !== 'client-return') return undefined;
    const call = this.#history.return(observation.client, observation.outcome);
    const connection = this.#connections.get(observation.client);
    const revision = call && revisionOf(call);
    if (revision === undefined || connection === undefined) return undefined;
    const newest = this.#newest.get(connection);
    this.exercised ||= newest !== undefined;
    if (newest === undefined || revision >= newest.revision) {
      this.#newest.set(connection, { call: call!, revision });
      return undefined;
    }
    const message =
      `${describeCall(call!)} returned revision ${revision}, although ${describeCall(newest.call)} ` +
      `had returned revision ${newest.revision} on the same connection`;
    return {
      checker: this.name,
      atMillis: observation.atMillis,
      message,
      operations: operationsOf([newest.call, call!]),
    };
  }
}
