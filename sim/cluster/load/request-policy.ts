/** How a client or a server's call waits and retries. */

import { durationRangeSchema, millisBounds } from '../input/ranges.ts';
import { durationMillis, durationSchema, type Schema } from '../input/schema.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Bounds } from './serve.ts';

export interface RawPolicy {
  /** The time after which an attempt without a response has failed. */
  readonly timeout?: string;
  /** The further attempts after a failure. Defaults to 0. */
  readonly retries?: number;
  /** The wait before the first retry, which doubles with each further one. Defaults to 0. */
  readonly backoff?: string;
}

export interface RequestPolicy {
  readonly timeoutMillis: number;
  readonly retries: number;
  readonly backoffMillis: Bounds;
}

const retriesMax = 20;
/** The doubling of a backoff ends here, as in most client libraries. */
export const backoffMillisMax = 30_000;

export const policyKeys: Readonly<Record<keyof RawPolicy, Schema>> = {
  timeout: durationSchema,
  retries: { type: 'integer', minimum: 0, maximum: retriesMax },
  backoff: durationRangeSchema,
};

export function policyOf(
  { timeout, retries = 0, backoff = '0s' }: RawPolicy,
  timeoutMillis: number,
): RequestPolicy {
  return {
    timeoutMillis: timeout === undefined ? timeoutMillis : durationMillis(timeout),
    retries,
    backoffMillis: millisBounds(backoff),
  };
}

/** Samples the wait before a retry. The first one has the number 0. */
export function backoffMillisOf(
  { backoffMillis: [low, high] }: RequestPolicy,
  retry: number,
  random: RandomStream,
): number {
  const millis = (low === high ? low : random.between(low, high)) * 2 ** retry;
  return Math.min(millis, Math.max(high, backoffMillisMax));
}
