import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Semaphore } from '../../../src/base/semaphore.ts';
import type { LoadClient } from './client.ts';
import { callAll, measureCpuMicros, type Case, type Context, type Figure } from './case.ts';
import type { Server } from './server.ts';

/**
 * The cases in execution order, by their `--only` names. `create` always runs, because the others use its
 * pods.
 */
export const cases: Readonly<Record<string, Case>> = {
  create,
  get,
  patch,
  list,
  pages,
  watch,
  memory,
  'go-lists': goLists,
  'create-later': createLater,
};

/** Cases that set their own pace, and so need exclusive use of the machine while they run. */
export const pacedCases: ReadonlySet<Case> = new Set([watch]);

const podCount = 5300;
const watcherCount = 200;
/** Number of events sent before waiting for all watchers to catch up. */
const burst = 50;
const burstMillisMax = 30_000;
const pods = '/api/v1/namespaces/default/pods';

/**
 * Returns the context for running the cases on one server. `scale` is the fraction of the workload to run.
 */
export function contextOf(server: Server, client: LoadClient, scale: number, turn: Semaphore): Context {
  return { server, client, scale, turn, pods: Math.ceil(podCount * scale) };
}

/** Encodes a typical Deployment pod. It is 2.3 kB when stored. */
function encodePod(name: string): Uint8Array {
  return encodeUtf8(
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name,
        labels: { app: 'web', 'pod-template-hash': '5d8f7b9c6', tier: 'frontend' },
        annotations: { 'example.com/revision': '12' },
      },
      spec: {
        containers: [
          {
            name: 'web',
            image: 'registry.example.com/team/web:1.27.3',
            ports: [{ name: 'http', containerPort: 8080 }],
            env: [
              { name: 'MODE', value: 'production' },
              { name: 'LOG_LEVEL', value: 'info' },
            ],
            resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
          },
        ],
        nodeSelector: { 'kubernetes.io/os': 'linux' },
        tolerations: [{ key: 'dedicated', operator: 'Equal', value: 'web', effect: 'NoSchedule' }],
      },
    }),
  );
}

const nameOf = (index: number): string => `web-${String(index).padStart(5, '0')}`;

async function* create(context: Context): AsyncGenerator<Figure, void> {
  const { server, client, pods: count } = context;
  yield { title: 'ready', unit: 'ms', value: server.readyMillis };
  const send = (index: number): ReturnType<LoadClient['request']> =>
    client.request('POST', pods, encodePod(nameOf(index)));
  // Warm up, because the first requests are slower. JIT compilation is still a quarter of the cost of the
  // rest.
  const warm = Math.ceil(count / 5);
  await measureCpuMicros(context, warm, send, 201);
  const value = await measureCpuMicros(context, count - warm, (index) => send(warm + index), 201);
  yield { title: 'create a pod', unit: 'µs CPU', value };
}

async function* get(context: Context): AsyncGenerator<Figure, void> {
  const { client, pods: count } = context;
  const send = (index: number): ReturnType<LoadClient['request']> =>
    client.request('GET', `${pods}/${nameOf(index % count)}`);
  await measureCpuMicros(context, Math.ceil(count / 5), send, 200);
  const value = await measureCpuMicros(context, 2 * count, send, 200);
  yield { title: 'get a pod', unit: 'µs CPU', value };
}

/** Makes every patch unique, because the server does not write a no-op patch. */
let patches = 0;

function patchOne({ client, pods: count }: Context, index: number): ReturnType<LoadClient['request']> {
  const body = encodeUtf8(JSON.stringify({ metadata: { labels: { round: `r${patches++}` } } }));
  return client.request('PATCH', `${pods}/${nameOf(index % count)}`, body, 'application/merge-patch+json');
}

async function* patch(context: Context): AsyncGenerator<Figure, void> {
  const { pods: count } = context;
  const warm = Math.ceil(count / 5);
  await measureCpuMicros(context, warm, (index) => patchOne(context, index), 200);
  const value = await measureCpuMicros(context, count - warm, (index) => patchOne(context, index), 200);
  yield { title: 'merge patch a pod', unit: 'µs CPU', value };
}

async function* list(context: Context): AsyncGenerator<Figure, void> {
  const { client, scale, pods: count } = context;
  // CPU time has a resolution of 10 ms, so the cheaper page requests need more repetitions.
  for (const [title, query, lists] of [
    [`list ${count} pods`, '', 100],
    ['list a page of 500', '?limit=500', 1000],
  ] as const) {
    const send = (): ReturnType<LoadClient['request']> => client.request('GET', pods + query);
    await measureCpuMicros(context, Math.ceil((lists * scale) / 5), send, 200);
    const micros = await measureCpuMicros(context, Math.ceil(lists * scale), send, 200);
    yield { title, unit: 'ms CPU', value: micros / 1000 };
  }
}

/** Lists in pages, as kubectl does. */
async function* pages(context: Context): AsyncGenerator<Figure, void> {
  const { client, scale, pods: count } = context;
  const send = async (token = ''): ReturnType<LoadClient['request']> => {
    const response = await client.request('GET', `${pods}?limit=500&continue=${token}`);
    const next = /"continue":"([^"]+)"/.exec(decodeUtf8(response.body.subarray(0, 1024)))?.[1];
    return next === undefined ? response : send(next);
  };
  await measureCpuMicros(context, Math.ceil(20 * scale), () => send(), 200);
  const micros = await measureCpuMicros(context, Math.ceil(100 * scale), () => send(), 200);
  yield { title: `list ${count} pods in pages of 500`, unit: 'ms CPU', value: micros / 1000 };
}

/** Measures the cost of one event per watcher, excluding the cost of the write itself. */
async function* watch(context: Context): AsyncGenerator<Figure, void> {
  const { server, client, scale } = context;
  const events = Math.ceil(20 * scale) * burst;
  const received = { lines: 0 };
  const countLines = (chunk: Uint8Array): void => {
    for (let at = chunk.indexOf(10); at >= 0; at = chunk.indexOf(10, at + 1)) received.lines++;
  };
  const writeMicros = await measureCpuMicros(context, events, (index) => patchOne(context, index), 200);
  // Watch from the current state, without initial events.
  const path = `${pods}?watch=true&sendInitialEvents=false&resourceVersionMatch=NotOlderThan`;
  await Promise.all(Array.from({ length: watcherCount }, () => client.watch(path, countLines)));
  const before = server.cpuMillis();
  // Wait for every watcher after each burst, because the server disconnects watchers that fall behind.
  for (let sent = 0; sent < events; sent += burst) {
    await callAll(burst, (index) => patchOne(context, sent + index), 200);
    const expected = (sent + burst) * watcherCount;
    const until = performance.now() + burstMillisMax;
    while (received.lines < expected) {
      if (performance.now() > until)
        throw new Error(`received ${received.lines} events, expected ${expected}`);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
  const micros = (server.cpuMillis() - before) * 1000 - writeMicros * events;
  yield {
    title: `event per watcher, ${watcherCount} watchers`,
    unit: 'µs CPU',
    value: micros / (events * watcherCount),
  };
}

async function* memory({ server }: Context): AsyncGenerator<Figure, void> {
  const value = server.residentBytes() / 1e6;
  yield { title: 'resident memory after the cases', unit: 'MB', value };
}

/**
 * Measures gzipped lists, as all Go clients request them: JSON for `kubectl get -o json`, protobuf for
 * components and a Table for `kubectl get`.
 */
async function* goLists(context: Context): AsyncGenerator<Figure, void> {
  const { client, scale, pods: count } = context;
  for (const [form, accept] of [
    ['JSON', 'application/json'],
    ['protobuf', 'application/vnd.kubernetes.protobuf'],
    ['a Table', 'application/json;as=Table;v=v1;g=meta.k8s.io'],
  ] as const) {
    const send = (): ReturnType<LoadClient['request']> =>
      client.read(pods, { accept, 'accept-encoding': 'gzip' });
    await measureCpuMicros(context, Math.ceil(10 * scale), send, 200);
    const micros = await measureCpuMicros(context, Math.ceil(50 * scale), send, 200);
    yield { title: `list ${count} pods as ${form}, gzipped`, unit: 'ms CPU', value: micros / 1000 };
  }
}

/**
 * Measures creates after JIT compilation has settled. It runs last, because it triples the number of pods.
 */
async function* createLater(context: Context): AsyncGenerator<Figure, void> {
  const { client, pods: count } = context;
  let created = 0;
  // Use a namespace without watchers.
  const path = '/api/v1/namespaces/kube-public/pods';
  const send = (): ReturnType<LoadClient['request']> =>
    client.request('POST', path, encodePod(nameOf(created++)));
  await measureCpuMicros(context, count, send, 201);
  const value = await measureCpuMicros(context, count, send, 201);
  yield { title: `create a pod, after ${2 * count}`, unit: 'µs CPU', value };
}
