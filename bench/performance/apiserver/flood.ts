import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { Worker } from 'node:worker_threads';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { quantile } from '../../scheduling/statistics/summary.ts';
import type { Context, Figure } from './case.ts';
import { Http2Client, type BufferedResponse, type LoadClient } from './client.ts';

const phaseMillis = 4000;
const lease = '/apis/coordination.k8s.io/v1/namespaces/default/leases/calm';

let renewals = 0;

/** A request served from the watch cache, one that reads the store, and one that writes it. */
const requests: Readonly<Record<string, (client: LoadClient) => Promise<BufferedResponse>>> = {
  'a read of the cache': (client) => client.request('GET', '/api/v1/namespaces?resourceVersion=0'),
  'a get': (client) => client.request('GET', lease),
  'a write': (client) => {
    const spec = { holderIdentity: `calm-${renewals++}` };
    const body = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata: { name: 'calm' }, spec };
    const type = 'application/apply-patch+yaml';
    return client.request('PATCH', `${lease}?fieldManager=calm`, encodeUtf8(JSON.stringify(body)), type);
  },
};

/**
 * Measures a well-behaved user's latency while another user floods the server (flood-load.ts), relative to
 * its latency without the flood.
 */
export async function* flood({ server, scale }: Context): AsyncGenerator<Figure, void> {
  const calm = new Http2Client(server.port, await server.user('calm'));
  const latencies = async (): Promise<readonly (readonly number[])[]> => {
    const all: number[][] = [];
    for (const request of Object.values(requests)) {
      const millis: number[] = [];
      for (const until = performance.now() + phaseMillis * scale; performance.now() < until;) {
        const before = performance.now();
        const { status } = await request(calm);
        if (status >= 300) throw new Error(`a request of the well-behaved user failed with status ${status}`);
        millis.push(performance.now() - before);
      }
      all.push(millis);
    }
    return all;
  };
  raisePriority();
  await requests['a write']!(calm);
  await latencies();
  const baseline = await latencies();
  const workerData = { url: `https://127.0.0.1:${server.port}`, credentials: await server.user('flood') };
  const load = new Worker(new URL('./flood-load.js', import.meta.url), { workerData });
  // The worker posts a message when it is first throttled.
  await once(load, 'message');
  const flooded = await latencies();
  await load.terminate();
  calm.close();
  for (const [index, name] of Object.keys(requests).entries()) {
    for (const percent of [50, 90, 99]) {
      const value = quantile(flooded[index]!, percent / 100) / quantile(baseline[index]!, percent / 100);
      yield { title: `${name} during a flood: p${percent}`, unit: '× baseline', value };
    }
  }
}

/**
 * Gives this thread priority over the flood's worker, which resets its own. Otherwise, time spent waiting for
 * a core would count as server latency. Only root can raise a priority.
 */
function raisePriority(): void {
  if (process.getuid?.() === 0) setPriority(constants.priority.PRIORITY_HIGHEST);
  else process.stderr.write('Not running as root: the flood threads will inflate the measured latency.\n');
}
