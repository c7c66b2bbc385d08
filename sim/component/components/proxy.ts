import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../../src/base/bytes.ts';
import { endpointSlices, services } from '../../../src/client/resources.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { ignoredEvents } from '../../../src/platform/streams.ts';
import { ServiceProxy } from '../../../src/proxy/service-proxy.ts';
import { runWithStatusPages } from '../../../src/proxy/status-pages.ts';
import { UserspaceBackend } from '../../../src/proxy/userspace-backend.ts';
import type { Component } from '../component.ts';
import { populate } from '../reconcilers/population.ts';
import type { Run } from '../run.ts';
import { durationSchema, keysSchema } from '../value-schemas.ts';

const [host, nodeName] = ['127.0.0.1', 'node'];
/** The Service has one of two ports. The last port is the proxy's own. */
const ports = [80, 81, 30_001, 10_256];
const healthCheckNodePort = 30_001;
/** Each endpoint responds with its address, except the first, which refuses connections. */
const addresses = ['10.42.0.1', '10.42.0.2', '10.42.0.3'];

/** The userspace service proxy with one Service, beside a process that occupies its ports. */
export const proxyComponent: Component<void> = {
  name: 'proxy',
  weight: 0.4,
  calls: ['services', 'endpointslices'],
  watches: ['services', 'endpointslices'],
  limits: ['proxy.', 'client.'],
  durationsMillis: [10_000, 60_000],
  actions: { occupy: keysSchema({ port: { enum: ports }, for: durationSchema }) },
  generate(plan) {
    const { random } = plan;
    const fixed = {
      type: 'LoadBalancer',
      clusterIP: '10.43.0.9',
      externalTrafficPolicy: 'Local',
      healthCheckNodePort,
    };
    const service = () => ({
      spec: {
        ...fixed,
        ports: [{ port: random.pick([80, 81]) }],
        sessionAffinity: random.pick(['None', 'ClientIP']),
      },
    });
    const slice = () => ({
      metadata: { labels: { 'kubernetes.io/service-name': 'web' } },
      addressType: 'IPv4',
      ports: [{ port: 80 }],
      endpoints: addresses.map((ip) => ({
        addresses: [ip],
        nodeName,
        conditions: { ready: random.chance(0.6) },
      })),
    });
    plan.mix(10, [
      ...populate(plan, { ref: services, names: ['web'], draft: service, edits: ['spec'], isStable: true }),
      ...populate(plan, {
        ref: endpointSlices,
        names: ['web'],
        draft: slice,
        edits: ['endpoints'],
        isStable: true,
      }),
    ]);
    for (const port of ports.filter(() => random.chance(0.4)))
      plan.add(plan.timeOfAnyStep(), 'occupy', { port, for: `${plan.magnitude(100, 60_000)}ms` });
  },
  async setUp(run) {
    const node = run.hosts[0]!;
    const pods = run.world.addHost('pods', { addresses });
    pods.boot();
    for (const ip of addresses.slice(1))
      await pods.platform.network.streams.listen({ host: ip, port: 80 }, (stream) => ({
        ...ignoredEvents,
        data: () => void stream.write(encodeUtf8(ip)),
        ended: () => stream.end(),
      }));
    let problems = ['the client has received no response'];
    return {
      async start({ platform, client }, signal) {
        const backend = new UserspaceBackend(platform, { serviceAddress: () => host });
        const proxy = new ServiceProxy(platform, { client, nodeName, backend, healthCheckHost: host });
        const poll = async (): Promise<void> => {
          while (await platform.clock.sleep(15_000, signal)) problems = await findProblems(run, platform);
        };
        await Promise.all([runWithStatusPages(platform, proxy, host, signal), poll()]);
      },
      actions: {
        async occupy({ port, for: length }: { port: number; for: string }) {
          const { streams } = node.platformOf(node.newIncarnation('other')).network;
          const listener = await streams
            .listen({ host, port }, (stream) => (stream.destroy(), ignoredEvents))
            .catch(ignoreRefusal);
          await run.sleep(run.faults.endOf(length) - run.world.now);
          await listener?.close();
        },
      },
      unsettled: () => problems,
      settleMillis: () => 90_000,
      backoffMillisMax: 30_000,
      quietMillis: 20_000,
    };
  },
};

/** Connects to each port as a client does, and compares the responses with the API. */
async function findProblems({ api }: Run, platform: Platform): Promise<string[]> {
  const spec = api.list(services)[0]?.spec;
  const ready = addresses.filter((_, i) => api.list(endpointSlices)[0]?.endpoints?.[i]?.conditions?.ready);
  const problems = [];
  for (const port of [80, 81]) {
    const live = ready.filter((ip) => ip !== addresses[0] && port === spec?.ports?.[0]?.port);
    const reached = new Set<string>();
    for (let left = addresses.length; left > 0; left--) reached.add(await exchange(platform, port));
    const allowed = live.length === 0 ? [''] : live;
    const count = spec?.sessionAffinity === 'ClientIP' ? 1 : allowed.length;
    if (reached.size !== count || [...reached].some((ip) => !allowed.includes(ip)))
      problems.push(`port ${port} reaches [${[...reached].join()}] instead of ${count} of [${live.join()}]`);
  }
  const request = { method: 'GET', path: '/', headers: {}, body: emptyBytes };
  const health = await platform.network.http
    .request({ host, port: healthCheckNodePort }, request, { tls: 'none' })
    .catch(ignoreRefusal);
  if (health?.status !== (spec && (ready.length > 0 ? 200 : 503)))
    problems.push(`the health check returns ${health?.status ?? 'nothing'}`);
  return problems;
}

/** Sends a request, and returns all that arrives until the connection closes. */
function exchange({ network }: Platform, port: number): Promise<string> {
  return new Promise((resolve) => {
    let text = '';
    const data = (bytes: Uint8Array): void => void (text += decodeUtf8(bytes));
    network.streams.connect({ host, port }, { ...ignoredEvents, data, closed: () => resolve(text) }).then(
      (stream) => {
        stream.write(encodeUtf8('?'));
        stream.end();
      },
      () => resolve(''),
    );
  });
}

function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof NetworkError)) throw error;
}
