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
}

export type Case = (context: Context) => AsyncGenerator<Figure, void>;

const inFlight = 32;

/** Runs `count` calls, `inFlight` at a time, and tells the server's CPU time for each, in microseconds. */
export async function microsEach(
  server: Server,
  count: number,
  call: (index: number) => ReturnType<LoadClient['ask']>,
  expected: number,
): Promise<number> {
  const before = server.cpuMillis();
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) {
      const { status } = await call(next++);
      if (status !== expected) throw new Error(`answered with ${status} instead of ${expected}`);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, work));
  return ((server.cpuMillis() - before) * 1000) / count;
}
