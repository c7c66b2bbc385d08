import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';

import { Connection, method } from './connection.ts';
import { emptyRequest } from './requests.ts';

/** Needs nothing of the store, so in drydock it waits only for the event loop. */
const healthCheck = method('/grpc.health.v1.Health/Check');
const pauseMillis = 2;

/**
 * Measures the longest time for which a server does not respond, by repeating a health check. It runs on its
 * own thread, so that the time to receive a large response is not counted.
 */
export class StallProbe {
  readonly #worker: Worker;

  private constructor(worker: Worker) {
    this.#worker = worker;
  }

  static async start(port: number): Promise<StallProbe> {
    const probe = new StallProbe(new Worker(new URL(import.meta.url), { workerData: port }));
    await probe.takeMillis();
    return probe;
  }

  /** Returns the longest response time since the last call, including that of the check in progress. */
  async takeMillis(): Promise<number> {
    this.#worker.postMessage('take', []);
    const [millis] = (await once(this.#worker, 'message')) as [number];
    return millis;
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }
}

async function probe(port: number): Promise<never> {
  const connection = await Connection.open(port);
  let longest = 0;
  let requests = 0;
  parentPort!.on('message', () => requests++);
  for (;;) {
    const startedAt = performance.now();
    await connection.unary(healthCheck, emptyRequest);
    longest = Math.max(longest, performance.now() - startedAt);
    for (; requests > 0; requests--) {
      parentPort!.postMessage(longest, []);
      longest = 0;
    }
    await sleep(pauseMillis);
  }
}

if (!isMainThread) await probe(workerData as number);
