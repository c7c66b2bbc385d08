/**
 * Sends the requests of one client when they take time: one in each interval, or at random times with a rate.
 *
 * Invariants:
 * - It never waits for a response before it sends the next request.
 * - The results of an interval are recorded together, once all are known, and the intervals in order of time.
 * - A request counts once, with the result of its last attempt and the time of all attempts.
 */

import { partsOf } from '../../cluster/load/demand.ts';
import type { RequestPolicy } from '../../cluster/load/request-policy.ts';
import type { LatencyReport, Measurement } from '../../cluster/service-report.ts';
import type { RequestFailure } from '../../cluster/traffic/request-failures.ts';
import type { Completion, Origin } from '../../cluster/traffic/requests.ts';
import type { Connect } from '../../cluster/traffic/service-network.ts';
import type { HttpRequest } from '../../../src/platform/http.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { percentiles } from '../metrics/metric.ts';
import type { ClientDemand } from './client-rate.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import { LoadRecorder } from './load-series.ts';
import type { GapParts } from '../../manifests/gap.ts';

/** The requests that were sent in one interval. `Route` is what the client needs to explain a failure. */
export interface Interval<Route> {
  readonly startMillis: number;
  pending: number;
  successes: number;
  readonly failures: (readonly [Route, RequestFailure])[];
}

/** Carries requests in simulation, or on a real network. `Attempt` is what a client returns when it connects. */
export interface Carrier<Attempt> {
  readonly agenda: {
    readonly now: number;
    run(action: () => void): void;
    after(millis: number, fire: () => void): unknown;
  };
  send(policy: RequestPolicy, connect: () => Attempt, origin: Origin, done: Completion): unknown;
}

export interface SenderClient<Route, Attempt> {
  readonly policy: RequestPolicy;
  readonly random: RandomStream;
  readonly plan: () => Route;
  connect(route: Route): Attempt;
  record(interval: Interval<Route>): void;
}

export class TimedSender<Route, Attempt = ReturnType<Connect>> {
  /** When it began to send at its rate. */
  startMillis: number | undefined;
  readonly #requests: Carrier<Attempt>;
  readonly #client: SenderClient<Route, Attempt>;
  readonly #rate: ClientDemand | undefined;
  readonly #intervals: Interval<Route>[] = [];
  readonly #latencies = new LatencyHistogram();
  #failures = 0;
  /** Undefined without a rate. */
  readonly #load: LoadRecorder | undefined;
  #retries = 0;
  #hasCost = false;
  /** The figures before the run was extended, because the quiet time afterwards must not improve them. */
  #unextended: LatencyReport['percentileMillis'] | undefined;

  constructor(
    requests: Carrier<Attempt>,
    client: SenderClient<Route, Attempt>,
    rate: ClientDemand | undefined,
  ) {
    this.#requests = requests;
    this.#client = client;
    this.#rate = rate;
    this.#load = rate && new LoadRecorder();
  }

  /** When the rate last changes. */
  get lastStepMillis(): number {
    return this.#offsetMillis + (this.#rate?.demand.at(-1)?.fromMillis ?? 0);
  }

  /** When the oldest request without a result was sent. */
  get pendingSinceMillis(): number {
    return this.#intervals[0]?.startMillis ?? Infinity;
  }

  get #offsetMillis(): number {
    return this.#rate?.isRelative === true ? (this.startMillis ?? 0) : 0;
  }

  /** Sends the requests of the interval that begins now. */
  send(nowMillis: number, lengthMillis: number, request: HttpRequest): void {
    const { agenda } = this.#requests;
    this.startMillis ??= nowMillis;
    const delays = this.#arrivals(nowMillis - this.#offsetMillis, lengthMillis);
    if (delays.length === 0) return;
    const interval = { startMillis: nowMillis, pending: delays.length, successes: 0, failures: [] };
    const send = (): void => this.#sendOne(interval, request);
    this.#intervals.push(interval);
    agenda.run(() => {
      for (const millis of delays) agenda.after(millis, send);
    });
  }

  /** Sends one more request now, as an interval of its own. */
  sendExtra(request: HttpRequest, plan: () => Route, done: Completion): void {
    const { agenda } = this.#requests;
    agenda.run(() => {
      const interval = { startMillis: agenda.now, pending: 1, successes: 0, failures: [] };
      this.#intervals.push(interval);
      this.#sendOne(interval, request, plan, done);
    });
  }

  /** Independent clients arrive as a Poisson process. */
  #arrivals(fromMillis: number, lengthMillis: number): readonly number[] {
    if (this.#rate === undefined) return [0];
    const delays: number[] = [];
    for (const part of partsOf(this.#rate.demand, fromMillis, fromMillis + lengthMillis)) {
      const gap = (): number => this.#client.random.exponential(1000 / part.perSecond);
      if (part.perSecond === 0) continue;
      for (let millis = part.fromMillis + gap(); millis < part.untilMillis; millis += gap())
        delays.push(millis - fromMillis);
    }
    return delays;
  }

  #sendOne(
    interval: Interval<Route>,
    request: HttpRequest,
    plan = this.#client.plan,
    done?: Completion,
  ): void {
    const [client, { agenda }] = [this.#client, this.#requests];
    const sentMillis = agenda.now;
    let route: Route;
    let attempts = 0;
    const onResponse = (waitMillis: number): void => this.#load?.responded(agenda.now, waitMillis);
    const origin: Origin = { request, callers: [], totals: { calls: 0, hasCost: false }, onResponse };
    const connect = (): Attempt => {
      const isRetry = attempts++ > 0;
      // Without a rate, the requests before the first response are not counted.
      if (isRetry && (this.#rate !== undefined || this.#latencies.count > 0)) this.#retries++;
      this.#load?.attempted(agenda.now, isRetry);
      return client.connect((route = plan()));
    };
    this.#requests.send(client.policy, connect, origin, (failure, response) => {
      this.#hasCost ||= origin.totals.hasCost;
      interval.pending--;
      if (failure === undefined) {
        interval.successes++;
        this.#latencies.add(agenda.now - sentMillis);
      } else {
        interval.failures.push([route, failure]);
        if (this.#latencies.count > 0) this.#failures++;
      }
      while (this.#intervals[0]?.pending === 0) client.record(this.#intervals.shift()!);
      done?.(failure, response);
    });
  }

  extend(): void {
    if (this.#latencies.count > 0) this.#unextended = this.#percentiles();
  }

  /** Returns the figures that the tracker, which has counted the `requests`, does not know. */
  measurement(requests: number): Pick<Measurement, 'latency' | 'load'> {
    const { count, sumMillis } = this.#latencies;
    const [attempts, meanMillis] = [requests + this.#retries, sumMillis / count];
    const { timeoutMillis } = this.#client.policy;
    return {
      ...(count > 0 && {
        latency: { attempts, meanMillis, percentileMillis: this.#percentiles(), timeoutMillis },
      }),
      ...(this.#load && { load: this.#load.series(timeoutMillis) }),
    };
  }

  #percentiles(): LatencyReport['percentileMillis'] {
    const { count } = this.#latencies;
    const entries = Object.entries(percentiles).map(([name, share]) => {
      const millis = this.#latencies.millisAt(Math.ceil(share * (count + this.#failures)));
      const earlier = this.#unextended?.[name];
      return [
        name,
        millis === undefined || earlier === null ? null : Math.max(millis, earlier ?? 0),
      ] as const;
    });
    return Object.fromEntries(entries);
  }

  /** Returns why a stated rate has not tested anything, or only in part. */
  gap(service: string, nowMillis: number): GapParts | undefined {
    if (this.#rate === undefined) return undefined;
    const { startMillis = nowMillis } = this;
    const second = this.#rate.demand.find(({ fromMillis }) => fromMillis > 0);
    const rate = `the rate of ${service}`;
    const early = (time: string): string => `${rate} changed before the application was up at ${time}`;
    if (!this.#rate.isRelative && (second?.fromMillis ?? Infinity) < startMillis)
      return {
        id: early('* s'),
        subject: early(secondsText(startMillis, 1)),
        remedy: 'move its steps later',
      };
    if (this.startMillis === undefined || this.lastStepMillis > nowMillis)
      return { subject: `${rate} had not ended when the run did`, remedy: 'increase `duration`' };
    return this.#hasCost
      ? undefined
      : {
          subject: `${rate} reached no server whose requests cost anything`,
          remedy: 'give its behaviour a cost, such as `serve: {cpu: 10ms}`',
        };
  }
}
