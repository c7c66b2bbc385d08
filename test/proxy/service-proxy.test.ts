import { expect, it, vi } from 'vitest';

import type { NewObject } from '../../src/api/types/meta.ts';
import type { EndpointSlice, Service } from '../../src/api/types/service.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import type { ProxyBackend } from '../../src/proxy/proxy-backend.ts';
import { ServiceProxy } from '../../src/proxy/service-proxy.ts';
import { runWithStatusPages } from '../../src/proxy/status-pages.ts';
import { FakeApiClient } from '../kubelet/fake-api-client.ts';
import { simWorld } from '../kubelet/worlds.ts';
import { serviceOf, sliceOf } from './objects.ts';

/** Records the calls that it receives. */
class RecordingBackend implements ProxyBackend {
  readonly calls: string[] = [];

  async apply(change: Parameters<ProxyBackend['apply']>[0]): Promise<void> {
    const set = change.set.map(({ key, endpoints }) => `${key}>${endpoints.map(({ ip }) => ip).join('+')}`);
    this.calls.push([...set, ...change.removed.map((key) => `-${key}`)].join(' '));
  }

  async close(): Promise<void> {
    this.calls.push('close');
  }
}

it('sends its backend incremental changes after both caches have synced, and closes it on exit', async () => {
  const world = await simWorld();
  await world.run(async () => {
    const { platform } = world;
    const api = new FakeApiClient();
    const backend = new RecordingBackend();
    const stop = new AbortController();
    api.put<Service>('services', serviceOf() as NewObject<Service>);
    api.put<EndpointSlice>('endpointslices', sliceOf(['127.20.0.2']) as NewObject<EndpointSlice>);
    const proxy = new ServiceProxy(platform, { client: api, nodeName: 'node-1', backend });
    const running = proxy.run(stop.signal);
    await platform.clock.sleep(1_000);

    api.put<EndpointSlice>(
      'endpointslices',
      sliceOf(['127.20.0.2', '127.20.0.3']) as NewObject<EndpointSlice>,
    );
    await platform.clock.sleep(1_000);
    // A change that does not affect the table does not reach the backend.
    api.put<Service>('services', { ...serviceOf(), status: { note: 1 } } as NewObject<Service>);
    await platform.clock.sleep(1_000);

    api.down = true;
    await platform.clock.sleep(60_000);
    api.up();
    api.delete('services', 'web', 'default', 0);
    await platform.clock.sleep(60_000);
    stop.abort();
    await running;
    expect(backend.calls).toEqual([
      '127.96.0.10:80/TCP>127.20.0.2',
      '127.96.0.10:80/TCP>127.20.0.2+127.20.0.3',
      '-127.96.0.10:80/TCP',
      'close',
    ]);
  });
});

it.each([
  ['services', serviceOf(), 'service-proxy-name', '-127.96.0.10:80/TCP'],
  ['endpointslices', sliceOf(['127.20.0.2']), 'headless', '127.96.0.10:80/TCP>'],
])('ignores %s while a label excludes them', async (resource, object, label, change) => {
  const world = await simWorld();
  await world.run(async () => {
    const [api, backend, stop] = [new FakeApiClient(), new RecordingBackend(), new AbortController()];
    api.put('services', serviceOf());
    api.put('endpointslices', sliceOf(['127.20.0.2']));
    const running = new ServiceProxy(world.platform, { client: api, nodeName: 'n', backend }).run(
      stop.signal,
    );
    for (const more of [{}, { [`service.kubernetes.io/${label}`]: '' }, {}]) {
      api.put(resource, {
        ...object,
        metadata: { ...object.metadata, labels: { ...object.metadata.labels, ...more } },
      });
      await world.platform.clock.sleep(1000);
    }
    stop.abort();
    await running;
    const served = '127.96.0.10:80/TCP>127.20.0.2';
    expect(backend.calls).toEqual([served, change, served, 'close']);
  });
});

it('reports its health and a draining node, although its other ports are in use', async () => {
  const world = await simWorld();
  await world.run(async () => {
    let handle;
    const serve = async ({ host }, handler) => {
      if (host === '127.0.0.1') throw new NetworkError('EADDRINUSE', 'address in use');
      handle = handler;
      return { close: async () => (handle = undefined) };
    };
    const platform = { ...world.platform, network: { http: { serve } } };
    const [api, backend, stop] = [new FakeApiClient(), new RecordingBackend(), new AbortController()];
    const statuses = async () => {
      await platform.clock.sleep(60_000);
      return [(await handle({ path: '/healthz' })).status, (await handle({ path: '/livez' })).status];
    };
    api.put('nodes', { metadata: { name: 'n' } });
    api.down = true;
    const proxy = new ServiceProxy(platform, { client: api, nodeName: 'n', backend, usesTopology: true });
    const running = runWithStatusPages(platform, proxy, '192.0.2.1', stop.signal);
    expect(await statuses()).toEqual([503, 503]);
    api.up();
    expect(await statuses()).toEqual([200, 200]);
    api.put('nodes', {
      metadata: { name: 'n' },
      spec: { taints: [{ key: 'ToBeDeletedByClusterAutoscaler' }] },
    });
    expect(await statuses()).toEqual([503, 200]);
    stop.abort();
    await running;
    expect(handle).toBeUndefined();
  });
});

it('binds a health check port once it is free, although no Service changes', async () => {
  const world = await simWorld();
  await world.run(async () => {
    const serve = vi.fn(async () => ({ close() {} }));
    serve.mockRejectedValueOnce(new NetworkError('EADDRINUSE', 'address in use'));
    const platform = { ...world.platform, network: { http: { serve } } };
    const [api, backend, stop] = [new FakeApiClient(), new RecordingBackend(), new AbortController()];
    api.put('services', { ...serviceOf(), spec: { ...serviceOf().spec, healthCheckNodePort: 30_001 } });
    const options = { client: api, nodeName: 'n', backend, healthCheckHost: '127.0.0.1' };
    const running = new ServiceProxy(platform, options).run(stop.signal);
    await platform.clock.sleep(60_000);
    stop.abort();
    await running;
    expect(serve).toHaveBeenCalledTimes(2);
  });
});
