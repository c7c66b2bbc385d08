import { inParallel } from '../../../src/base/parallel.ts';
import type { Slots } from '../../../src/base/slots.ts';
import type { LoadClient } from './client.ts';
import type { Server } from './server.ts';

/** One figure of the server, beside a real kube-apiserver's. */
export interface Figure {
  readonly title: string;
  readonly unit: string;
  readonly value: number;
  /** Of a real kube-apiserver 1.36.2 on a quiet machine with two cores: TLS, JSON, etcd with fsync. */
  readonly real?: number;
  /** At most. Absent: it is only told. */
  readonly target?: number;
}

/** What the cases work with. `pods` are there before all but the first. */
export interface Context {
  readonly server: Server;
  readonly client: LoadClient;
  /** A share of the work, to see that it runs. */
  readonly scale: number;
  readonly pods: number;
  /** One slot for all servers that are compared: they are under load in turn. */
  readonly turn: Slots;
}

export type Case = (context: Context) => AsyncGenerator<Figure, void>;

type Call = (index: number) => ReturnType<LoadClient['ask']>;

const inFlight = 32;
/** A machine's speed changes by a quarter within seconds. Servers that take so many turns have had the same machine. */
const turnsEach = 8;

/** Runs `count` calls, `inFlight` at a time. */
export function callAll(count: number, call: Call, expected: number): Promise<void> {
  return inParallel([...Array(count).keys()], inFlight, async (index) => {
    const { status } = await call(index);
    if (status !== expected) throw new Error(`answered with ${status} instead of ${expected}`);
  });
}

/** The same in turns. Tells the server's CPU time for each call, in microseconds, with what it does between its turns. */
export async function microsEach(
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
