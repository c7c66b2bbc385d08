/** Translates observations into the keys of a behaviour, and names what those cannot express. */

import type { Container } from '../../../src/api/types/pod.ts';
import type { Behaviour, ServiceDependency } from '../../cluster/containers/behaviour.ts';
import { repeatsReadinessProbe } from '../../cluster/containers/probe-targets.ts';
import type { Loss } from './dependency-loss.ts';
import type { Start, Stop } from './replacement.ts';

/** Each of `unmeasured` is a clause about the workload. */
export interface Conclusion<T> {
  readonly keys: T;
  readonly unmeasured: readonly string[];
}

/** A shorter time is within the precision of the polls. */
const resolutionMillis = 100;
/** The status of a pod reports an exit later than its port closes, by up to this time. */
const lingerMillisMax = 2000;

/** Returns the range of the samples, such as `80ms..120ms`. */
export function rangeText(samples: readonly number[]): string {
  const [low, high] = [Math.min(...samples), Math.max(...samples)].map(
    (millis) => `${10 * Math.round(millis / 10)}ms`,
  );
  return low === high ? low! : `${low}..${high}`;
}

export function concludeStart(starts: readonly Start[]): Pick<Behaviour, 'start' | 'ready'> {
  const ready = starts.map(({ readyMillis }) => readyMillis);
  return {
    start: rangeText(starts.map(({ listenMillis }) => listenMillis)),
    ...(Math.max(...ready) >= resolutionMillis && { ready: rangeText(ready) }),
  };
}

/** A behaviour serves until it exits, so the time for which it served decides. `graceMillis` counts from SIGTERM. */
export function concludeStop(
  stops: readonly Stop[],
  graceMillis: number,
): Conclusion<Pick<Behaviour, 'stop'>> {
  const served = { stop: rangeText(stops.map(({ servedMillis }) => servedMillis)) };
  const timeOf = ({ exitMillis }: Stop): string => `${Math.floor(exitMillis / 1000)} s after SIGTERM`;
  const lingering = stops.find(({ servedMillis, exitMillis }) => exitMillis - servedMillis > lingerMillisMax);
  if (lingering !== undefined)
    return {
      keys: served,
      unmeasured: [
        `it still ran ${timeOf(lingering)}, but had closed its port, which is what \`stop\` states`,
      ],
    };
  const killed = stops.find(({ wasCutShort }) => wasCutShort);
  if (killed === undefined) return { keys: served, unmeasured: [] };
  return {
    keys: { stop: rangeText([Math.max(0, graceMillis)]) },
    unmeasured: [`it still ran ${timeOf(killed)} and was killed, so \`stop\` is its whole grace period`],
  };
}

export function concludeLoss(
  service: string,
  loss: Loss,
  container: Container,
): Conclusion<Pick<ServiceDependency, 'for' | 'timeout'>> {
  const { failsRequests, failsReadiness, failsLiveness, hasExited, blocksStart, timeoutMillis } = loss;
  const isDown = failsReadiness || hasExited;
  // Without a client, a pass must not rest on the guess that requests work.
  const use = isDown
    ? blocksStart === false
      ? 'readiness'
      : 'start'
    : failsRequests === false
      ? 'nothing'
      : 'requests';
  const unmeasured = [
    !isDown &&
      failsRequests === undefined &&
      `its requests are assumed to need ${service}, because no client reaches it`,
    hasExited && `it exits without ${service}, which a simulation shows only as a failing readiness probe`,
    failsLiveness &&
      !hasExited &&
      !(failsReadiness && repeatsReadinessProbe(container, 'liveness')) &&
      `its liveness probe fails without ${service}, which no behaviour states`,
    !isDown &&
      blocksStart === true &&
      `it does not start without ${service} but stays ready without it, which no behaviour states`,
    use === 'nothing' &&
      loss.failsRequestsIfSilent &&
      `its requests fail if ${service} is silent instead of refusing connections, which no behaviour states`,
  ];
  const hasTimeout = use !== 'nothing' && timeoutMillis !== undefined && timeoutMillis >= resolutionMillis;
  return {
    keys: { for: use, ...(hasTimeout && { timeout: rangeText([timeoutMillis]) }) },
    unmeasured: unmeasured.filter((one) => one !== false),
  };
}
