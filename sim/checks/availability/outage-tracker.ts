import { must } from '../../../src/base/assert.ts';
import { sum } from '../../../src/base/lists.ts';
import { hasTrait } from '../../cluster/causes/table.ts';
import type { Diagnosis, Measurement, Outage } from '../../cluster/service-report.ts';
import type { RequestFailure } from '../../cluster/traffic/request-failures.ts';
import { FailureShare } from './failure-share.ts';
import { paired } from './load-series.ts';

export interface FailedRequest extends RequestFailure {
  readonly sentMillis: number;
  /** The addresses of the endpoints that it was sent to. Empty if the Service had none. */
  readonly tried: readonly string[];
  /** The addresses of all endpoints that could have received it. */
  readonly inRotation: readonly string[];
  /** Set if another request would have succeeded at the same time. */
  readonly isPartial?: boolean;
  /** The node of the caller, if no endpoint responds to it although one does to another node. */
  readonly cutOffNode?: string;
  /** In a real run, the result of a direct request to each endpoint, by its address. */
  readonly probeErrors?: ReadonlyMap<string, string | undefined>;
}

/** Explains failures while they happen, because the cluster's state moves on. */
export interface OutageExplainer {
  /** Explains a failure while other endpoints may be answering. */
  partial(request: FailedRequest): Diagnosis;
  /** Explains why no endpoint has answered since `request` was sent. */
  full(request: FailedRequest): Diagnosis;
  /** Returns what prevents recovery from the full outage that began at `sinceMillis`, if anything does. */
  obstacle(sinceMillis: number): Diagnosis | undefined;
}

/** The failures of a streak that have one cause. */
interface CauseCount {
  readonly example: FailedRequest;
  failures: number;
  /** The explanation of the full outage, from the time at which this cause was the most frequent. */
  diagnosis?: Diagnosis;
}

/**
 * Consecutive failures, which are a full outage once every endpoint has failed. With a rate, a period in which most
 * requests fail is one streak, and also a full outage.
 */
interface Streak {
  readonly first: FailedRequest;
  /** The endpoints and the number of the failures since the last success. */
  readonly failed: Set<string>;
  consecutive: number;
  /** By `causeOf`. Only a client with a rate counts them. */
  readonly causes: Map<string, CauseCount>;
  mainCause?: CauseCount;
  failures: number;
  lost: number;
  lastMillis: number;
  diagnosis: Diagnosis;
  isFull: boolean;
  obstacle?: ReturnType<OutageExplainer['obstacle']>;
  obstacleCheckedMillis: number;
  /** The first request that reached a working pod, and failed in its dependency. */
  forwarded?: FailedRequest;
  concurrent?: Outage;
}

const outagesMax = 100;
const seriesLengthMax = 240;
const seriesIntervalMillisMin = 250;
/** Failures with one reason form one partial outage if they are at most this much more than one round apart. */
const partialGapMillis = 2000;
/**
 * These reasons also need the same cause. `overload` covers timeouts and rejections, which have opposite remedies. Each pod
 * that stops too early fails for a short time, and the time until the next one stops is no outage.
 */
const splitByCause: ReadonlySet<string> = new Set(['overload', 'stopped-while-in-endpoints']);
const obstacleEveryMillis = 500;

/** Turns the results of one client's requests, in the order in which they were sent, into a Measurement. */
export class OutageTracker {
  readonly #everyMillis: number;
  readonly #explainer: OutageExplainer;
  /** Undefined for a client without a rate. */
  readonly #share: FailureShare | undefined;
  readonly #outages: Outage[] = [];
  #outagesOmitted = 0;
  #firstAnswerMillis: number | undefined;
  #streak: Streak | undefined;
  /** The outages of single nodes' callers that have not ended, by node. Responses to other nodes do not end them. */
  readonly #cutOff = new Map<string, Outage>();
  #lost = 0;
  /** In an extended run, the successes since the last failure. */
  #uncounted: (readonly [sentMillis: number, count: number])[] | undefined;
  #series = { intervalMillis: seriesIntervalMillisMin, requests: [] as number[], failures: [] as number[] };

  constructor(everyMillis: number, explainer: OutageExplainer, hasRate = false) {
    this.#share = hasRate ? new FailureShare() : undefined;
    this.#everyMillis = everyMillis;
    this.#explainer = explainer;
  }

  get firstAnswerMillis(): number | undefined {
    return this.#firstAnswerMillis;
  }

  get hasAnswer(): boolean {
    return this.#firstAnswerMillis !== undefined;
  }

  /** When the full outage began that has not ended. */
  get outageSinceMillis(): number | undefined {
    if (this.#streak?.isFull === true) return this.#streak.first.sentMillis;
    return [...this.#cutOff.values()].at(-1)?.startMillis;
  }

  /** The nodes whose callers have an outage, which lasts until `reconnected` is called. */
  get cutOffNodes(): readonly string[] {
    return [...this.#cutOff.keys()];
  }

  /** Begins the outage of the callers on the request's `cutOffNode`, unless they have one. It counts no request. */
  disconnected(request: FailedRequest): Outage {
    const { sentMillis: startMillis, cutOffNode: node } = request;
    const outage: Outage = this.#cutOff.get(must(node)) ?? {
      ...this.#explainer.full(request),
      extent: 'full',
      node: node!,
      startMillis,
      endMillis: startMillis + this.#everyMillis,
      failures: 0,
      lost: 0,
    };
    this.#cutOff.set(node!, outage);
    return outage;
  }

  reconnected(node: string, atMillis: number, isOngoing = false): void {
    const outage = this.#cutOff.get(node);
    if (outage === undefined) return;
    this.#cutOff.delete(node);
    this.#add({
      ...outage,
      endMillis: Math.max(outage.endMillis, atMillis),
      ...(isOngoing && { ongoing: true }),
    });
  }

  /** From now on, successes count only if a failure follows, so that waiting does not raise the availability. */
  extend(): void {
    this.#uncounted = [];
  }

  /** Records the requests of one interval. `failure` stands for all `failures`, of which `lost` are lost. */
  record(
    sentMillis: number,
    successes: number,
    failure: FailedRequest | undefined,
    failures: number,
    lost = 0,
  ): void {
    if (this.#share !== undefined && (this.hasAnswer || successes > 0)) {
      const wasInPeriod = this.#share.isInPeriod;
      this.#share.add(sentMillis, successes, failures);
      if (this.#share.isInPeriod !== wasInPeriod) this.#endStreak(false);
    }
    if (successes > 0) this.succeeded(sentMillis, successes);
    if (failure !== undefined) this.failed(failure, failures, lost);
  }

  succeeded(sentMillis: number, count = 1): void {
    if (this.#uncounted === undefined || !this.hasAnswer) this.#count(sentMillis, count, 0);
    else this.#uncounted.push([sentMillis, count]);
    this.#firstAnswerMillis ??= sentMillis;
    if (this.#streak === undefined || this.#share?.isInPeriod !== true) return this.#endStreak(false);
    this.#streak.failed.clear();
    this.#streak.consecutive = 0;
  }

  /** Failures before the first answer are not counted, because the application is still being deployed. */
  failed(request: FailedRequest, count = 1, lost = 0): void {
    if (this.#firstAnswerMillis === undefined) return;
    const { sentMillis, tried, inRotation, isPartial = false } = request;
    this.#countSuccesses();
    this.#count(sentMillis, count, count);
    this.#lost += lost;
    if (request.cutOffNode !== undefined && this.#streak?.isFull !== true) {
      const outage = this.disconnected(request);
      const counts = { failures: outage.failures + count, lost: outage.lost + lost };
      return void this.#cutOff.set(request.cutOffNode, { ...outage, ...counts });
    }
    const period = this.#share?.isInPeriod === true ? this.#share : undefined;
    if (period === undefined && (this.#streak?.first.isPartial === true) !== isPartial)
      this.#endStreak(false);
    const streak: Streak = (this.#streak ??= {
      first: request,
      failed: new Set(),
      consecutive: 0,
      causes: new Map(),
      failures: 0,
      lost: 0,
      lastMillis: sentMillis,
      diagnosis: this.#explainer.partial(request),
      isFull: false,
      obstacleCheckedMillis: -Infinity,
    });
    streak.failures += count;
    streak.lost += lost;
    if (!streak.isFull || period?.isFailing !== false) streak.lastMillis = sentMillis;
    if (this.#share !== undefined) this.#countCause(streak, request, count);
    if (!streak.isFull) {
      if (!isPartial) {
        for (const address of tried) streak.failed.add(address);
        streak.consecutive += count;
        if (request.diagnosis?.reason === 'dependency') streak.forwarded ??= request;
      }
      // The second condition covers endpoints that the clients' proxies have not learned about.
      const haveAllFailed =
        inRotation.every((address) => streak.failed.has(address)) ||
        streak.consecutive > 3 * inRotation.length + 3;
      streak.isFull = (!isPartial && haveAllFailed) || period?.isSignificant === true;
      if (streak.isFull) this.#beginFull(streak);
    }
    // The first request may have gone to a pod that had just stopped, which does not explain a full outage.
    if (streak.isFull && streak.diagnosis.reason === 'unknown' && request.diagnosis !== undefined)
      streak.diagnosis = this.#explainer.full(request);
    // No preStop hook helps if the outage goes on after the load balancer has removed the old pods.
    if (
      streak.diagnosis.reason === 'load-balancer-delay' &&
      request.diagnosis?.reason === 'load-balancer-registration'
    )
      streak.diagnosis = this.#explainer.full(request);
    if (!streak.isFull || sentMillis < streak.obstacleCheckedMillis + obstacleEveryMillis) return;
    // A replacement pod would not repair a broken route.
    if (!hasTrait(streak.diagnosis.reason, 'broken-route'))
      streak.obstacle ??= this.#explainer.obstacle(streak.first.sentMillis);
    if (streak.diagnosis.reason === 'dependency') this.#trackConcurrent(streak, request);
    streak.obstacleCheckedMillis = sentMillis;
  }

  #beginFull(streak: Streak): void {
    const { first, forwarded, mainCause } = streak;
    streak.diagnosis = this.#explainer.full(forwarded ?? mainCause?.example ?? first);
    // The proxies of some nodes learn of an outage a little before the others.
    for (const [node, { startMillis }] of this.#cutOff)
      if (first.sentMillis - startMillis < partialGapMillis) this.reconnected(node, first.sentMillis);
  }

  /** Gives a streak the cause of most of its failures, which under load is often not that of the first. */
  #countCause(streak: Streak, request: FailedRequest, count: number): void {
    const cause = streak.causes.getOrInsertComputed(causeOf(request), () => ({
      example: request,
      failures: 0,
    }));
    cause.failures += count;
    const main = (streak.mainCause ??= cause);
    if (cause.failures <= main.failures) return;
    if (streak.isFull) main.diagnosis = streak.diagnosis;
    streak.mainCause = cause;
    streak.diagnosis = cause.diagnosis ?? this.#explainer[streak.isFull ? 'full' : 'partial'](request);
  }

  /** Records the loss of the Service's only pod, which the outage of its dependency would hide. */
  #trackConcurrent(streak: Streak, request: FailedRequest): void {
    const { concurrent, obstacleCheckedMillis } = streak;
    const hasEnded = concurrent !== undefined && concurrent.endMillis < obstacleCheckedMillis;
    if (hasEnded || request.diagnosis !== undefined) return;
    const own = this.#explainer.full(request);
    const isLoss = own.details?.replicas === 1 || own.reason === 'no-readiness-probe';
    if (concurrent === undefined ? !isLoss : own.reason === 'dependency') return;
    const [startMillis, endMillis] = [
      concurrent?.startMillis ?? request.sentMillis,
      request.sentMillis + this.#everyMillis,
    ];
    const failures = Math.round((endMillis - startMillis) / this.#everyMillis);
    streak.concurrent = { ...(concurrent ?? own), extent: 'full', startMillis, endMillis, failures, lost: 0 };
  }

  /** Ends the measurement. Returns undefined if the Service never answered. */
  finish(nowMillis = 0): Measurement | undefined {
    if (this.#firstAnswerMillis === undefined) return undefined;
    for (const node of this.cutOffNodes) this.reconnected(node, nowMillis, true);
    this.#endStreak(this.#streak?.consecutive !== 0 || this.#share?.isFailing !== false);
    // Without a failure, the remaining successes cannot raise the availability.
    if (sum(this.#series.failures) === 0) this.#countSuccesses();
    const series = this.#series;
    const [requests, failures] = [sum(series.requests), sum(series.failures)];
    const outages = this.#outages.toSorted((a, b) => a.startMillis - b.startMillis);
    return {
      firstAnswerMillis: this.#firstAnswerMillis,
      requests,
      failures,
      lost: this.#lost,
      availability: (requests - failures) / requests,
      longestOutageMillis: Math.max(0, ...outages.map(fullMillisOf)),
      outages,
      outagesOmitted: this.#outagesOmitted,
      series,
    };
  }

  #countSuccesses(): void {
    for (const [millis, count] of this.#uncounted?.splice(0) ?? []) this.#count(millis, count, 0);
  }

  #endStreak(isOngoing: boolean): void {
    const streak = this.#streak;
    if (streak === undefined) return;
    this.#streak = undefined;
    const { first, failures, lost, isFull } = streak;
    const endMillis = streak.lastMillis + this.#everyMillis;
    const { diagnosis } = streak;
    const previous = this.#outages.findLast(
      ({ extent, reason, cause }) =>
        extent === 'full' ||
        (reason === diagnosis.reason && (!splitByCause.has(reason) || cause === diagnosis.cause)),
    );
    const gapMillisMax = partialGapMillis + first.inRotation.length * this.#everyMillis;
    if (!isFull && previous?.extent === 'partial' && first.sentMillis - previous.endMillis <= gapMillisMax) {
      this.#outages.splice(this.#outages.lastIndexOf(previous), 1, {
        ...previous,
        endMillis,
        failures: previous.failures + failures,
        lost: previous.lost + lost,
      });
      return;
    }
    this.#add({
      extent: isFull ? 'full' : 'partial',
      startMillis: first.sentMillis,
      endMillis,
      failures,
      lost,
      ...(isOngoing && isFull && { ongoing: true }),
      ...withObstacle(streak),
      ...(streak.concurrent && { concurrent: streak.concurrent }),
    });
  }

  #add(outage: Outage): void {
    if (this.#outages.push(outage) <= outagesMax) return;
    const lengths = this.#outages.map(fullMillisOf);
    this.#outages.splice(lengths.lastIndexOf(Math.min(...lengths)), 1);
    this.#outagesOmitted++;
  }

  #count(sentMillis: number, sent: number, failures: number): void {
    while (sentMillis >= this.#series.intervalMillis * seriesLengthMax) {
      const { intervalMillis, requests, failures: failed } = this.#series;
      this.#series = {
        intervalMillis: 2 * intervalMillis,
        requests: paired(requests),
        failures: paired(failed),
      };
    }
    const series = this.#series;
    const index = Math.floor(sentMillis / series.intervalMillis);
    while (series.requests.length <= index) {
      series.requests.push(0);
      series.failures.push(0);
    }
    series.requests[index]! += sent;
    series.failures[index]! += failures;
  }
}

/** Returns the length of a full outage, and 0 for a partial one. */
export function fullMillisOf({ extent, startMillis, endMillis }: Outage): number {
  return extent === 'full' ? endMillis - startMillis : 0;
}

function withObstacle({ diagnosis, obstacle }: Streak): Diagnosis {
  if (obstacle === undefined || obstacle.reason === diagnosis.reason) return diagnosis;
  const remedy = [...new Set([diagnosis.remedy, obstacle.remedy])]
    .filter((one) => one !== undefined)
    .join('; ');
  return {
    ...diagnosis,
    obstacle,
    cause: `${diagnosis.cause}; ${obstacle.cause}`,
    ...(remedy !== '' && { remedy }),
  };
}

/** Returns a key that is equal for failures with the same cause. It is empty if the state of the pods explains them. */
export function causeOf({ diagnosis }: RequestFailure): string {
  return diagnosis?.cause ?? '';
}
