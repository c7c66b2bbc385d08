import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { Worker } from 'node:worker_threads';

import { quantile } from '../replay/metrics.ts';
import type { Context, Figure } from './case.ts';
import { Http2Client } from './client.ts';

const path = '/api/v1/namespaces?resourceVersion=0';
const phaseMillis = 4000;

/** What others wait for while one user asks as much as he can (`flood-load.ts`), beside what they wait for otherwise. */
export async function* flood({ server, scale }: Context): AsyncGenerator<Figure, void> {
  const calm = new Http2Client(server.port, await server.user('calm'));
  const latency = async (): Promise<readonly number[]> => {
    const millis: number[] = [];
    for (const until = performance.now() + phaseMillis * scale; performance.now() < until;) {
      const before = performance.now();
      await calm.ask('GET', path);
      millis.push(performance.now() - before);
    }
    return millis;
  };
  hearAtOnce();
  await latency();
  const usual = await latency();
  const workerData = { url: `https://127.0.0.1:${server.port}`, credentials: await server.user('flood') };
  const load = new Worker(new URL('./flood-load.js', import.meta.url), { workerData });
  // It says when it is turned away for the first time.
  await once(load, 'message');
  const flooded = await latency();
  await load.terminate();
  calm.close();
  for (const percent of [50, 90, 99]) {
    const value = quantile(flooded, percent / 100) / quantile(usual, percent / 100);
    yield { title: `a read while another user floods it: p${percent}`, unit: '× as usual', value, target: 2 };
  }
}

/**
 * This thread before the flood's own, which begins anew: where it waits for a core, the server works on, and that would count as its delay.
 * Only root may.
 */
function hearAtOnce(): void {
  if (process.getuid?.() === 0) setPriority(constants.priority.PRIORITY_HIGHEST);
  else process.stderr.write('Not root: the flood’s own threads make the server look slower than it is.\n');
}
