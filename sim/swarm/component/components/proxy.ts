import { proxyNameLabel } from '../../../../src/api/services/endpoint-slices.ts';
import { isSuspectEndpoint } from '../../../../src/api/services/suspect-addresses.ts';
import type { EndpointSlice } from '../../../../src/api/types/service.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { endpointSlices, nodes, services } from '../../../../src/client/resources.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { ignoredEvents } from '../../../../src/platform/streams.ts';
import { ServiceProxy } from '../../../../src/proxy/service-proxy.ts';
import { runWithStatusPages } from '../../../../src/proxy/status-pages.ts';
import { UserspaceBackend } from '../../../../src/proxy/userspace-backend.ts';
import { slicesOf } from '../../../checks/checkers/cluster/endpoint-rules.ts';
import { routesOf } from '../../../checks/checkers/cluster/proxy-rules.ts';
import { observeProxy } from '../../../cluster/cluster-observations.ts';
import type { Component } from '../component.ts';
import { populate } from '../objects/population.ts';
import type { Run } from '../run.ts';
import { populateSlices } from '../stand-ins/reported-objects.ts';
import { durationSchema, keysSchema } from '../value-schemas.ts';

const [host, nodeName] = ['127.0.0.1', 'instance-0'];
/** The ports of Services, of a health check, and of the proxy itself. */
const ports = [80, 81, 30_001, 10_256];
/** The Service whose ports get occupied is served on `host`. */
const serviceAddress = (ip: string): string => (ip === '10.43.0.9' ? host : ip.replace(/^\d+/, '127'));
/** Each endpoint responds with its address, except the first, which refuses connections. */
const addresses = ['10.42.0.1', '10.42.0.2', '10.42.0.3'];

/** The userspace service proxy, beside a process that occupies its ports. */
export const proxyComponent: Component<void> = {
  name: 'proxy',
  weight: 0.4,
  calls: ['services', 'endpointslices', 'nodes'],
  watches: ['services', 'endpointslices', 'nodes'],
  limits: ['proxy.', 'client.'],
  durationsMillis: [10_000, 60_000],
  actions: { occupy: keysSchema({ port: { enum: ports }, for: durationSchema }) },
  generate(plan) {
    const { random } = plan;
    const base = (name: string, _at: number, namespace: string) => ({
      spec: {
        clusterIP: `10.43.${Number(namespace !== 'default')}.${name === 'a' ? 9 : 10}`,
        sessionAffinity: random.pick(['None', 'ClientIP']),
        ...(random.chance(0.5) && {
          type: 'LoadBalancer',
          externalTrafficPolicy: 'Local',
          healthCheckNodePort: 30_001,
        }),
      },
    });
    const values = { port: [80, 81], labels: [{ [proxyNameLabel]: 'other' }, { tier: 'a' }] };
    const focus = [
      'spec',
      'spec.ports',
      'spec.sessionAffinity',
      'spec.internalTrafficPolicy',
      'metadata.labels',
    ];
    const zoned = () => ({
      metadata: { labels: { 'topology.kubernetes.io/zone': random.pick(['a', 'b']) } },
    });
    plan.mix(12, populateSlices(plan, addresses, nodeName));
    plan.mix(8, [
      ...populate(plan, { ref: services, names: ['a', 'b'], base, values, focus, isStable: true }),
      ...populate(plan, { ref: nodes, names: [nodeName], base: zoned, edits: ['metadata'] }),
    ]);
    for (const port of ports.filter(() => random.chance(0.4)))
      plan.add(plan.timeOfAnyStep(), 'occupy', { port, for: `${plan.magnitude(100, 60_000)}ms` });
  },
  async setUp(run) {
    run.rules.enable(['kube-proxy']);
    const node = run.hosts[0]!;
    const pods = run.world.addHost('pods', { addresses });
    pods.boot();
    for (const ip of addresses.slice(1))
      await pods.platform.network.streams.listen({ host: ip, port: 80 }, (stream) => ({
        ...ignoredEvents,
        data: () => void stream.write(encodeUtf8(`${ip}:80`)),
        ended: () => stream.end(),
      }));
    let problems = ['the client has received no response'];
    return {
      async start({ platform, client }, signal) {
        const backend = observeProxy(new UserspaceBackend(platform, { serviceAddress }), run.bus, node);
        const proxy = new ServiceProxy(platform, {
          client,
          nodeName,
          backend,
          healthCheckHost: host,
          usesTopology: true,
        });
        const poll = async (): Promise<void> => {
          // Connections between the changes leave state behind, such as a client's affinity.
          while (run.phase === 'faults' && (await platform.clock.sleep(500, signal)))
            await exchange(platform, 80);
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
  const [slices, problems] = [api.list(endpointSlices), [] as string[]];
  const own = api.list(services).filter(({ metadata }) => metadata.labels?.[proxyNameLabel] === undefined);
  const routes = own.flatMap((one) => routesOf(one, slices, nodeName, api.find(nodes, nodeName)));
  for (const port of [80, 81]) {
    const { internal = [], service } = routes.find(({ key }) => key === `10.43.0.9:${port}/TCP`) ?? {};
    const live = addresses
      .slice(1)
      .map((ip) => `${ip}:80`)
      .filter((one) => internal.includes(one));
    const reached = new Set<string>();
    for (let left = internal.length; left >= 0; left--) reached.add(await exchange(platform, port));
    // A connection tries three endpoints.
    if (live.length === 0 || internal.length - live.length >= 3) reached.delete('');
    const count = Math.min(live.length, service?.spec.sessionAffinity === 'ClientIP' ? 1 : Infinity);
    if (reached.size !== count || [...reached].some((one) => !live.includes(one)))
      problems.push(`port ${port} reaches [${[...reached].join()}] instead of ${count} of [${live.join()}]`);
  }
  const request = { method: 'GET', path: '/', headers: {}, body: emptyBytes };
  const health = await platform.network.http
    .request({ host, port: 30_001 }, request, { tls: 'none' })
    .catch(ignoreRefusal);
  const serves = (slice: EndpointSlice) =>
    slice.endpoints?.some(
      (one) =>
        one.nodeName === nodeName && (one.conditions?.ready !== false || isSuspectEndpoint(slice, one)),
    );
  const checked = own.findLast(({ spec }) => spec.healthCheckNodePort === 30_001);
  if (health?.status !== (checked && (slicesOf(checked, slices).some(serves) ? 200 : 503)))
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
