import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { KvHistory, type KvWrite } from '../../cluster/kv-history.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { operationsOf } from './involved-calls.ts';
import { searchKv } from './kv-search.ts';
import { checkRevisions } from './revision-order.ts';

/** Kubernetes objects are covered by other checkers. */
const ignoredPrefix = '/registry/';

/**
 * A step of the search copies all keys of its partition. Where the store's history has already explained every call,
 * the search only cross-checks, so a partition with more keys than this gets fewer steps.
 */
const keysPerStep = 5;

/**
 * Checks at the end of the run that the clients' history is linearizable, in two independent ways: by
 * comparing revisions with the store's actual history (revision-order.ts), and by a search per partition that
 * ignores revisions (kv-search.ts). The search gives up after `stepsMax` steps.
 */
export class Linearizable implements Checker {
  readonly name = 'linearizable';
  readonly factTypes: readonly FactType[] = ['client-call', 'client-return', 'revision-applied'];
  exercised = false;
  readonly #history = new KvHistory();
  readonly #storeHistory = new Map<number, readonly KvWrite[]>();
  readonly #stepsMax: number;
  #newestRevision = 0;

  constructor(options: { readonly stepsMax?: number } = {}) {
    this.#stepsMax = options.stepsMax ?? 300_000;
  }

  observe(observation: Observation): undefined {
    switch (observation.type) {
      case 'client-call':
        this.#history.call(observation.client, observation.operation, observation.atMillis, observation.node);
        break;
      case 'client-return':
        this.exercised ||= 'revision' in observation.outcome;
        this.#history.return(observation.client, observation.outcome);
        break;
      case 'revision-applied': {
        if (observation.revision <= this.#newestRevision) break;
        this.#newestRevision = observation.revision;
        const writes: KvWrite[] = [];
        for (const { type, kv } of observation.events) {
          if (kv.key.startsWith(ignoredPrefix)) continue;
          writes.push({ key: kv.key, value: type === 'delete' ? undefined : decodeUtf8(kv.value) });
        }
        if (writes.length > 0) this.#storeHistory.set(observation.revision, writes);
        break;
      }
      default:
    }
    return undefined;
  }

  finish(atMillis: number): Violation | undefined {
    const { calls } = this.#history;
    const history = this.#newestRevision === 0 ? undefined : this.#storeHistory;
    const anomaly = checkRevisions(calls, history) ?? searchKv(calls, this.#stepsMax, history && keysPerStep);
    if (anomaly === undefined) return undefined;
    return {
      checker: this.name,
      atMillis,
      message: anomaly.message,
      operations: operationsOf(anomaly.calls),
    };
  }
}
