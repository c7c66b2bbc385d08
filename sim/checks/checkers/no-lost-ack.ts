import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { describeCall, KvHistory, acknowledgedWrites, type KvWrite } from '../../cluster/kv-history.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { operationsOf } from './involved-calls.ts';
import { StoreHistory } from './store-history.ts';

/**
 * Checks that a write acknowledged with a revision is, and remains, in the store's history at that revision.
 */
export class NoLostAck implements Checker {
  readonly name = 'no-lost-ack';
  readonly factTypes: readonly FactType[] = ['revision-applied', 'client-call', 'client-return'];
  exercised = false;
  readonly #calls = new KvHistory();
  readonly #storeHistory = new StoreHistory();

  observe(observation: Observation): Violation | undefined {
    switch (observation.type) {
      case 'revision-applied': {
        const difference = this.#storeHistory.add(observation.revision, observation.events);
        if (difference === undefined) return undefined;
        const message = `${observation.member} has ${difference} in revision ${observation.revision}`;
        return { checker: this.name, atMillis: observation.atMillis, message };
      }
      case 'client-call':
        this.#calls.call(observation.client, observation.operation, observation.atMillis, observation.node);
        return undefined;
      case 'client-return': {
        const call = this.#calls.return(observation.client, observation.outcome);
        if (call === undefined || !('revision' in observation.outcome)) return undefined;
        const { revision } = observation.outcome;
        const writes = acknowledgedWrites(call);
        this.exercised ||= writes.length > 0;
        const lost = writes.find((write) => !this.#holds(revision, write));
        if (lost === undefined) return undefined;
        const what =
          lost.value === undefined ? `no delete of ${lost.key}` : `no "${lost.value}" in ${lost.key}`;
        const message = `${describeCall(call)} was acknowledged at revision ${revision}, but that revision has ${what}`;
        return {
          checker: this.name,
          atMillis: observation.atMillis,
          message,
          operations: operationsOf([call]),
        };
      }
      default:
        return undefined;
    }
  }

  #holds(revision: number, { key, value }: KvWrite): boolean {
    return (this.#storeHistory.at(revision) ?? []).some(
      ({ type, kv }) =>
        kv.key === key && (value === undefined ? type === 'delete' : decodeUtf8(kv.value) === value),
    );
  }
}
