/** A behaviour's `serve`: what a request costs, and how many requests a container handles at once. */

import { durationRangeSchema, millisBounds, quantitySchema } from '../input/ranges.ts';
import { objectSchema, type Schema } from '../input/schema.ts';
import { defaults } from '../defaults.ts';

export interface Serve {
  /** The CPU time of a request. */
  readonly cpu?: string;
  /** The further time for which it holds its worker without using CPU. */
  readonly wait?: string;
  /** With `exponential`, each of the two times is the mean of that distribution. */
  readonly distribution?: 'uniform' | 'exponential';
  readonly workers?: number;
  /** The number of requests that can wait for a worker. */
  readonly queue?: number;
  /** What happens to a waiting request whose client has timed out. */
  readonly abandoned?: 'finish' | 'drop';
  /** The memory of a request while it is queued or served. */
  readonly memory?: string | number;
  /** What a request takes while it has a worker, by `disk`, `volume` or the name of a counter. */
  readonly holds?: Amounts;
  /** What each request leaves behind, by these names or `memory`. */
  readonly leaves?: Amounts;
}

type Amounts = Readonly<Record<string, string | number>>;

export type Bounds = readonly [low: number, high: number];

export interface ServePlan {
  readonly cpuMillis: Bounds;
  readonly waitMillis: Bounds;
  readonly isExponential: boolean;
  readonly workers: number;
  readonly queue: number;
  readonly dropsAbandoned: boolean;
}

/** A health endpoint does little, but it needs a worker and some CPU like any request. */
export const probeCpuMillis = 1;
/** These bound the memory of one container's model. */
const workersMax = 10_000;
const queueMax = 100_000;

const amountsSchema: Schema = { type: 'object', additionalProperties: quantitySchema('1 or 4Ki') };

export const serveSchema: Schema = objectSchema({
  cpu: durationRangeSchema,
  wait: durationRangeSchema,
  distribution: { enum: ['uniform', 'exponential'] },
  workers: { type: 'integer', minimum: 1, maximum: workersMax },
  queue: { type: 'integer', minimum: 0, maximum: queueMax },
  abandoned: { enum: ['finish', 'drop'] },
  memory: quantitySchema('5Mi'),
  holds: amountsSchema,
  leaves: amountsSchema,
});

export function planServe({
  cpu = '0s',
  wait = '0s',
  distribution,
  workers = defaults.workers,
  queue = defaults.queue,
  abandoned,
}: Serve): ServePlan {
  return {
    cpuMillis: millisBounds(cpu),
    waitMillis: millisBounds(wait),
    isExponential: distribution === 'exponential',
    workers,
    queue,
    dropsAbandoned: abandoned === 'drop',
  };
}
