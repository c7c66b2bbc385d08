import { inParallel } from '../../../src/base/parallel.ts';
import type { Semaphore } from '../../../src/base/semaphore.ts';
import type { LoadClient } from './client.ts';
import type { Server } from './server.ts';

/** One measurement of the server, with the corresponding value for kube-apiserver. */
export interface Figure {
  readonly title: string;
  readonly unit: string;
  readonly value: number;
  /** The value of the kube-apiserver that `--real` names, in the same run. */
  readonly real?: number;
}

/** The environment of a case. The first case creates `pods` pods, which all later cases use. */
export interface Context {
  readonly server: Server;
  readonly client: LoadClient;
  /** Fraction of the full workload to run. Smoke tests use less than 1. */
  readonly scale: number;
  readonly pods: number;
  /** A single slot shared by the servers being compared, so that they take turns under load. */
  readonly turn: Semaphore;
}

export type Case = (context: Context) => AsyncGenerator<Figure, void>;

type Call = (index: number) => ReturnType<LoadClient['request']>;

const inFlight = 32;
/**
 * Machine speed varies by a quarter within seconds. Interleaving this many turns evens that out between
 * servers.
 */
const turnsEach = 8;

/** Runs `count` calls, `inFlight` at a time. */
export function callAll(count: number, call: Call, expected: number): Promise<void> {
  return inParallel([...Array(count).keys()], inFlight, async (index) => {
    const { status } = await call(index);
    if (status !== expected) throw new Error(`unexpected status ${status}, expected ${expected}`);
  });
}

/**
 * Like `callAll`, but takes turns with the other server. Returns the server's CPU time per call in
 * microseconds, including its background work between turns.
 */
export async function measureCpuMicros(
  { server, turn }: Context,
  count: number,
  call: Call,
  expected: number,
): Promise<number> {
  const before = server.cpuMillis();
  const atOnce = Math.max(inFlight, Math.ceil(count / turnsEach));
  for (let from = 0; from < count; from += atOnce)
    await turn.run(() => callAll(Math.min(atOnce, count - from), (index) => call(from + index), expected));
  return ((server.cpuMillis() - before) * 1000) / count;
}
