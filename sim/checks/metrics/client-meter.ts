import type { KvOutcome } from '../../cluster/kv-history.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { LatencyHistogram } from '../availability/latency-histogram.ts';
import { latencyMetrics } from './latency-metrics.ts';
import type { Reading, Readings } from './metric.ts';

type Kind = 'read' | 'write';

/** A write that is acknowledged this soon after a fault may have been committed before it. */
export const inFlightMillis = 500;

/** Times the calls of the store's clients. It needs only their history, so it also measures real runs. */
export class ClientMeter implements Checker {
  readonly name = 'client-meter';
  readonly factTypes: readonly FactType[] = ['client-call', 'client-return'];
  readonly #calls = new Map<string, { readonly kind: Kind; readonly atMillis: number }>();
  readonly #totals = new Map<Kind, { readonly latency: LatencyHistogram; failures: number }>();
  #firstMillis: number | undefined;
  #successMillis = 0;
  #failureMillis = -Infinity;
  /** The times of the first and the last acknowledged write that changed the store. */
  #written: { readonly fromMillis: number; untilMillis: number } | undefined;
  /** The longest time between two such writes. */
  #gap = { sinceMillis: 0, millis: 0 };

  /** The number of calls that the store has performed. */
  get responses(): number {
    return [...this.#totals.values()].reduce((sum, { latency }) => sum + latency.count, 0);
  }

  observe(observation: Observation): undefined {
    const { atMillis } = observation;
    this.#firstMillis ??= atMillis;
    if (observation.type === 'client-call') {
      const kind = ['get', 'range'].includes(observation.operation.type) ? 'read' : 'write';
      this.#calls.set(observation.client, { kind, atMillis });
      if (!this.#totals.has(kind)) this.#totals.set(kind, { latency: new LatencyHistogram(), failures: 0 });
    }
    if (observation.type !== 'client-return') return;
    const call = this.#calls.get(observation.client);
    if (call === undefined) return;
    this.#calls.delete(observation.client);
    const totals = this.#totals.get(call.kind)!;
    if (!('revision' in observation.outcome)) {
      this.#failureMillis = atMillis;
      return void totals.failures++;
    }
    totals.latency.add(atMillis - call.atMillis);
    this.#successMillis = atMillis;
    if (!hasWritten(observation.outcome)) return;
    const written = (this.#written ??= { fromMillis: atMillis, untilMillis: atMillis });
    const millis = atMillis - written.untilMillis;
    if (millis > this.#gap.millis) this.#gap = { sinceMillis: written.untilMillis, millis };
    written.untilMillis = atMillis;
  }

  /**
   * `stopMillis` is when the `kv` clients stopped sending. It is undefined without such clients, because calls are then
   * too rare for a throughput or a gap.
   */
  readings(stopMillis: number | undefined): Readings {
    const endMillis = stopMillis === undefined ? undefined : Math.max(this.#successMillis, stopMillis);
    const readingsOf = (kind: Kind): Readings => {
      const totals = this.#totals.get(kind);
      if (totals === undefined) return {};
      const { latency, failures } = totals;
      return {
        ...(endMillis !== undefined && {
          [`${kind}-throughput`]: latency.count && (1000 * latency.count) / (endMillis - this.#firstMillis!),
        }),
        ...latencyMetrics(`${kind}-latency`, latency),
        [`${kind}-failures`]: failures + [...this.#calls.values()].filter((one) => one.kind === kind).length,
      };
    };
    return {
      ...readingsOf('write'),
      ...(endMillis !== undefined && this.#totals.has('write') && { 'write-gap': this.#writeGap(endMillis) }),
      ...readingsOf('read'),
    };
  }

  #writeGap(endMillis: number): Reading {
    const lastMillis = this.#written?.untilMillis ?? this.#firstMillis!;
    const open = { sinceMillis: lastMillis, millis: endMillis - lastMillis };
    const { sinceMillis, millis } = open.millis > this.#gap.millis ? open : this.#gap;
    // Clients that only pause between their calls have no outage.
    const isFailing = this.#failureMillis > lastMillis || this.#calls.size > 0;
    return {
      value: millis,
      ...(isFailing &&
        open.millis > inFlightMillis && {
          cutShort: `the clients stopped ${secondsText(open.millis, 1)} after the last acknowledged write; increase \`duration\``,
        }),
      span: this.#written ?? { fromMillis: Infinity, untilMillis: 0 },
      explain: (limit) => ({
        atMillis: sinceMillis + limit,
        message: `no write was acknowledged for ${millis.toFixed(0)} ms, since ${secondsText(sinceMillis, 3)}; the limit is ${limit} ms`,
      }),
    };
  }
}

/** A full store still accepts the writes that change nothing. */
function hasWritten(outcome: KvOutcome): boolean {
  const changes = (one: { readonly type: string; readonly count?: number }): boolean =>
    one.type === 'put' || (one.type === 'deleted' && one.count! > 0);
  if (outcome.type === 'txn') return outcome.results.some(changes);
  return outcome.type === 'cas' ? outcome.succeeded : changes(outcome);
}
