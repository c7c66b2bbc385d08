import { must } from '../../../src/base/assert.ts';
import type { KvOperation, KvOutcome } from '../../cluster/kv-history.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import type { HistoryEvent } from './history-event.ts';

const nanosPerMilli = 1_000_000;

interface Outstanding {
  readonly process: number;
  readonly operation: KvOperation;
  readonly node?: string;
}

/** Records the calls and responses of key-value clients. It reports no violations. */
export class HistoryRecorder implements Checker {
  readonly name = 'history';
  readonly factTypes: readonly FactType[] = ['client-call', 'client-return'];
  readonly events: HistoryEvent[] = [];
  readonly #processes = new Map<string, number>();
  readonly #outstanding = new Map<string, Outstanding>();

  observe(observation: Observation): undefined {
    const timeNanos = Math.round(observation.atMillis * nanosPerMilli);
    const index = this.events.length;
    if (observation.type === 'client-call') {
      const { client, operation, node } = observation;
      const process = this.#processes.getOrInsert(client, this.#processes.size);
      const at = node === undefined ? {} : { node };
      this.#outstanding.set(client, { process, operation, ...at });
      this.events.push({ index, timeNanos, process, type: 'invoke', operation, ...at });
    } else if (observation.type === 'client-return') {
      const called = must(
        this.#outstanding.get(observation.client),
        'a client returned without an outstanding call',
      );
      this.#outstanding.delete(observation.client);
      this.events.push({
        index,
        timeNanos,
        ...called,
        type: typeOf(observation.outcome),
        outcome: observation.outcome,
      });
    }
    return undefined;
  }

  finish(): undefined {
    return undefined;
  }
}

/**
 * Maps an outcome to an event type. A CAS that found another value had no effect, so Jepsen's models treat it
 * as failed.
 */
function typeOf(outcome: KvOutcome): HistoryEvent['type'] {
  switch (outcome.type) {
    case 'unknown':
      return 'info';
    case 'refused':
      return 'fail';
    case 'cas':
      return outcome.succeeded ? 'ok' : 'fail';
    default:
      return 'ok';
  }
}
