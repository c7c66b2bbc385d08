import { describe, expect, it } from 'vitest';

import { decodeUtf8 } from '../../src/base/bytes.ts';
import type { CoreEvent } from '../../src/api/types/core.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Binding, Pod } from '../../src/api/types/pod.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import type { HttpResponse, HttpServerRequest } from '../../src/platform/http.ts';
import { needsExtenders } from '../../src/scheduler/extenders/extenders.ts';
import { defaultPolicy } from '../../src/scheduler/policies/registry.ts';
import { RecordingReplayer, type RecordedLine } from '../../src/scheduler/driver/recording.ts';
import { Scheduler, type SchedulerOptions } from '../../src/scheduler/scheduler.ts';
import { FakeApiServer, failure } from '../client/fake-api-server.ts';
import { createFakePlatform } from '../client/fake-platform.ts';
import { node, pod, type NodeOptions, type PodOptions } from './objects.ts';

const path = (name: string): string => `/api/v1/namespaces/default/pods/${name}`;

/** Runs a scheduler against a fake API server that has the binding subresource. */
function setup(options: Partial<SchedulerOptions> = {}) {
  const platform = createFakePlatform();
  const server = new FakeApiServer();
  /** `pod → node` of every binding that took effect, in order. */
  const bound: string[] = [];
  /** Number of binding requests that reached the server. */
  let bindCount = 0;
  /**
   * Scripted responses for the next bindings, which then have no effect. 'lost' applies the binding but
   * returns an error.
   */
  const responses: (HttpResponse | 'lost')[] = [];
  let gate = Promise.resolve();
  /** Latency of binding responses. */
  let responseMillis = 0;

  const bind = (request: HttpServerRequest): HttpResponse => {
    bindCount++;
    const reply = responses.shift();
    if (reply !== undefined && reply !== 'lost') return reply;
    const { metadata, target } = JSON.parse(decodeUtf8(request.body)) as Binding;
    const before = server.get<Pod>(path(metadata.name));
    if (before === undefined) return failure(404, 'NotFound', 'no such pod');
    if (before.metadata.uid !== metadata.uid || before.spec.nodeName !== undefined) {
      return failure(409, 'Conflict', 'the pod has a node, or is another one');
    }
    const annotations = { ...before.metadata.annotations, ...metadata.annotations };
    server.put('/api/v1/pods', {
      ...before,
      metadata: { ...before.metadata, annotations },
      spec: { ...before.spec, nodeName: target.name },
    });
    bound.push(`${metadata.name} → ${target.name}`);
    if (reply === 'lost') return failure(500, 'InternalError', 'the response was lost');
    return {
      status: 201,
      headers: {},
      body: new TextEncoder().encode('{"kind":"Status","status":"Success"}'),
    };
  };
  platform.network.http.handlers.set(1, async (request) => {
    if (!request.path.endsWith('/binding')) return server.handle(request);
    await gate;
    const response = bind(request);
    await platform.clock.sleep(responseMillis);
    return response;
  });

  const client = createApiClient(platform, {
    servers: [{ host: 's', port: 1 }],
    tls: 'none',
    userAgent: 'test',
  });
  const stop = new AbortController();
  const recording: RecordedLine[] = [];
  const record = (line: RecordedLine): void => void recording.push(structuredClone(line));
  const running = new Scheduler(platform, { client, identity: 'one', record, ...options }).run(stop.signal);

  return {
    platform,
    server,
    bound,
    responses,
    bindCount: () => bindCount,
    putNode: (name: string, options: NodeOptions = {}) =>
      server.put<Node>('/api/v1/nodes', node(name, options)),
    putPod: (name: string, options: PodOptions = {}) => server.put<Pod>('/api/v1/pods', pod(name, options)),
    events: () =>
      server
        .objects<CoreEvent>('/api/v1/events')
        .map(({ count, reason, message }) => `${count} × ${reason}: ${message}`),
    /** Blocks all further bindings. The returned function releases them. */
    holdBindings: (): (() => void) => {
      const opened = Promise.withResolvers<void>();
      gate = opened.promise;
      return opened.resolve;
    },
    delayResponses: (millis: number): void => {
      responseMillis = millis;
    },
    pass: (millis: number) => platform.clock.advance(millis),
    end: async (): Promise<void> => {
      stop.abort();
      await platform.clock.advance(60_000);
      await running;
      expectReplayMatches(recording, options);
    },
  };
}

/** Asserts that replaying the recording reproduces its decisions. */
function expectReplayMatches(
  recording: readonly RecordedLine[],
  { extenders = [], policy }: Partial<SchedulerOptions>,
): void {
  const replayer = new RecordingReplayer({
    policy,
    profiles: new Map([['default-scheduler', defaultPolicy]]),
    needsExtenders: ({ shape }) => needsExtenders(extenders, shape),
  });
  const choices = recording.map((line) => replayer.replay(line)).filter((choice) => choice !== undefined);
  expect(choices.map(({ second }) => second)).toEqual(choices.map(({ first }) => first));
}

const oneCpu: PodOptions = { requests: { cpu: '1', memory: '1Gi' } };

it.each([true, false])(
  'polls usage, withdraws it when stale and replays it if readsUsage is %s',
  async (readsUsage) => {
    const filter = (_, { usage }) =>
      usage?.milliCpu === 900 ? { reasons: ['busy'], unresolvable: true } : undefined;
    const plugins = [...defaultPolicy.plugins, { plugin: { name: 'Load', filter }, weight: 0 }];
    const test = setup({
      policy: { name: 'load', create: () => ({ ...defaultPolicy, plugins, readsUsage }) },
    });
    const { handlers } = test.platform.network.http;
    const serve = handlers.get(1);
    const items = [{ metadata: { name: 'n' }, usage: { cpu: '900000000n', memory: '1Ki' } }];
    let polls = 0;
    handlers.set(1, async (request) => {
      if (!request.path.startsWith('/apis/metrics.k8s.io/v1beta1/nodes')) return serve(request);
      if (polls++ > 0) return failure(404, 'NotFound', 'no metrics');
      return {
        status: 200,
        headers: {},
        body: new TextEncoder().encode(JSON.stringify({ metadata: {}, items })),
      };
    });
    test.putNode('n');
    test.putPod('p', oneCpu);
    await test.pass(290_000);
    expect([polls, test.bound]).toEqual(readsUsage ? [5, []] : [0, ['p → n']]);
    await test.pass(30_000);
    expect(test.bound).toEqual(['p → n']);
    await test.end();
  },
);

describe('the scheduler', () => {
  it('binds every pod exactly once, spreads them and records events', async () => {
    const world = setup();
    for (const name of ['a', 'b']) world.putNode(name);
    for (const name of ['p', 'q', 'r', 's']) world.putPod(name, oneCpu);
    await world.pass(10_000);
    for (const name of ['t', 'u']) world.putPod(name, oneCpu);
    await world.pass(10_000);
    expect(world.bound).toEqual(['p → a', 'q → b', 'r → a', 's → b', 't → a', 'u → b']);
    expect(world.bindCount()).toBe(6);
    expect(world.events()).toContain('1 × Scheduled: Successfully assigned default/p to a');
    await world.end();
  });

  it('annotates a pod with its assigned GPUs, and assigns none twice', async () => {
    const { server, putNode, putPod, pass, end } = setup();
    putNode('a', { gpus: { count: 2, model: 'T4' } });
    const gpu = { count: 1, milli: 600, models: [] };
    for (const name of ['p', 'q', 'r']) putPod(name, { gpu });
    await pass(100);
    const devices = ['p', 'q', 'r'].map(
      (name) => server.get<Pod>(path(name))?.metadata.annotations?.['alibabacloud.com/gpu-index'],
    );
    expect(devices).toEqual(['0', '1', undefined]);
    await end();
  });

  it('ignores pods that are bound, terminating, finished or meant for another scheduler', async () => {
    const world = setup();
    world.putNode('a');
    world.putPod('bound', { ...oneCpu, nodeName: 'a' });
    world.putPod('foreign', { ...oneCpu, schedulerName: 'mine' });
    const terminating = pod('going');
    world.server.put('/api/v1/pods', {
      ...terminating,
      metadata: { ...terminating.metadata, deletionTimestamp: '2026-11-23T00:00:00Z' },
    });
    world.server.put('/api/v1/pods', { ...pod('ended'), status: { phase: 'Failed' } });
    await world.pass(30_000);
    expect(world.bindCount()).toBe(0);
    await world.end();
  });

  it('reports once why a pod is pending, and binds it when a feasible node appears', async () => {
    const world = setup();
    world.putNode('small', { allocatable: { cpu: '500m' } });
    world.putPod('p', oneCpu);
    await world.pass(20_000);
    const message = '0/1 nodes are available: 1 Insufficient cpu.';
    const conditionWrites = () => world.server.writes.filter((write) => write.includes('/p/status')).length;
    expect(world.server.get<Pod>(path('p'))?.status?.conditions).toMatchObject([
      { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message },
    ]);
    expect(world.events()).toEqual([`1 × FailedScheduling: ${message}`]);
    world.putNode('small', { allocatable: { cpu: '600m' } });
    await world.pass(20_000);
    expect(conditionWrites()).toBe(1);
    world.putNode('large');
    await world.pass(20_000);
    expect(world.bound).toEqual(['p → large']);
    await world.end();
  });

  it('binds a waiting pod when another one leaves, ends, or its node is uncordoned', async () => {
    const world = setup();
    world.putNode('a', { allocatable: { cpu: '2' } });
    world.putNode('b', { allocatable: { cpu: '1' }, unschedulable: true });
    world.putPod('first', { ...oneCpu, nodeName: 'a' });
    world.putPod('second', { ...oneCpu, nodeName: 'a' });
    for (const name of ['p', 'q', 'r']) world.putPod(name, oneCpu);
    await world.pass(15_000);
    expect(world.bound).toEqual([]);
    world.server.remove(path('first'));
    await world.pass(15_000);
    expect(world.bound).toHaveLength(1);
    const second = world.server.get<Pod>(path('second'));
    world.server.put('/api/v1/pods', { ...second!, status: { phase: 'Succeeded' } });
    await world.pass(15_000);
    expect(world.bound).toHaveLength(2);
    world.putNode('b', { allocatable: { cpu: '1' } });
    await world.pass(15_000);
    expect(world.bound.map((line) => line.slice(-1))).toEqual(['a', 'a', 'b']);
    await world.end();
  });

  it('retries a rejected binding, and releases the resources in the meantime', async () => {
    const world = setup();
    world.putNode('a', { allocatable: { cpu: '1' } });
    world.responses.push(failure(500, 'InternalError', 'not now'));
    world.putPod('p', oneCpu);
    // During the backoff, the resources are available to other pods.
    await world.pass(300);
    expect([world.bindCount(), world.bound]).toEqual([1, []]);
    world.putPod('q', oneCpu);
    await world.pass(30_000);
    expect(world.bound).toEqual(['q → a']);
    world.server.remove(path('q'));
    await world.pass(30_000);
    expect(world.bound).toEqual(['q → a', 'p → a']);
    await world.end();
  });

  it('wakes the pods that waited for the resources of a failed binding', async () => {
    const world = setup();
    world.putNode('a', { allocatable: { cpu: '1' } });
    await world.pass(5000);
    const release = world.holdBindings();
    world.putPod('p', oneCpu);
    world.putPod('q', oneCpu);
    await world.pass(20_000);
    world.responses.push(failure(404, 'NotFound', 'the pod is gone'));
    world.server.remove(path('p'));
    release();
    await world.pass(20_000);
    expect(world.bound).toEqual(['q → a']);
    await world.end();
  });

  it.each([0, 1000])('does not bind twice when a binding response is lost after %i ms', async (millis) => {
    const world = setup();
    world.delayResponses(millis);
    for (const name of ['a', 'b']) world.putNode(name);
    world.responses.push('lost');
    world.putPod('p', oneCpu);
    await world.pass(60_000);
    expect([world.bindCount(), world.bound]).toEqual([1, ['p → a']]);
    world.putPod('q', oneCpu);
    await world.pass(10_000);
    expect(world.bound).toEqual(['p → a', 'q → b']);
    await world.end();
  });

  it('records an event when a binding fails', async () => {
    const world = setup();
    world.putNode('a');
    world.responses.push(failure(500, 'InternalError', 'not now'));
    world.putPod('p', oneCpu);
    await world.pass(20_000);
    expect(world.events()).toContain('1 × FailedScheduling: failed to bind to a: not now');
    await world.end();
  });

  it('forgets a pod that was deleted and recreated while its binding failed', async () => {
    const world = setup();
    world.putNode('a');
    await world.pass(5000);
    const release = world.holdBindings();
    world.putPod('p', oneCpu);
    await world.pass(100);
    world.server.remove(path('p'));
    const again = pod('p', oneCpu);
    world.server.put('/api/v1/pods', { ...again, metadata: { ...again.metadata, uid: 'uid-of-the-next' } });
    await world.pass(100);
    world.responses.push(failure(500, 'InternalError', 'not now'));
    release();
    await world.pass(60_000);
    expect(world.bound).toEqual(['p → a']);
    // Only the lost request and the next one: the deleted pod is not retried.
    expect(world.bindCount()).toBe(2);
    await world.end();
  });

  it('has at most 64 requests in flight, and does not spin while it waits', async () => {
    const world = setup();
    world.putNode('a', { allocatable: { cpu: '1000', memory: '1000Gi', pods: '1000' } });
    await world.pass(5000);
    const release = world.holdBindings();
    world.putPod('huge', { requests: { cpu: '2000' } });
    for (let i = 0; i < 100; i++) world.putPod(`p${i}`, oneCpu);
    const bindings = () =>
      world.platform.network.http.requests.filter((each) => each.endsWith('/binding')).length;
    // The huge pod's back-off ends long before the bindings do.
    await world.pass(100);
    world.putNode('b', { allocatable: { cpu: '1' } });
    await world.pass(5000);
    expect(bindings()).toBe(64);
    release();
    await world.pass(1000);
    expect(world.bound).toHaveLength(100);
    await world.end();
  });

  it('sends the feasible nodes to an extender, and lets it bind', async () => {
    const extender = { urlPrefix: 'http://x:2/say', filterVerb: 'filter', bindVerb: 'bind' };
    const world = setup({ extenders: [extender], lease: 'none' });
    const calls: string[] = [];
    world.platform.network.http.handlers.set(2, async ({ path: verb, body }) => {
      const args = JSON.parse(decodeUtf8(body)) as { Nodes?: { items: Node[] }; Node?: string };
      const items = args.Nodes?.items ?? [];
      calls.push(`${verb} ${args.Node ?? items.map(({ metadata }) => metadata.name).join()}`);
      const reply = {
        nodes: { items: items.slice(1) },
        failedNodes: { [items[0]?.metadata.name ?? '']: 'no' },
      };
      return { status: 200, headers: {}, body: new TextEncoder().encode(JSON.stringify(reply)) };
    });
    world.putNode('small', { allocatable: { cpu: '500m' } });
    for (const name of ['a', 'b']) world.putNode(name);
    await world.pass(1000);
    world.putPod('p', oneCpu);
    await world.pass(1000);
    expect(calls).toEqual(['/say/filter a,b', '/say/bind b']);
    // With the extender down, the pod stays pending with a reason.
    world.platform.network.http.kill(2);
    world.putPod('q', oneCpu);
    await world.pass(1000);
    expect(world.events()).toContainEqual(
      expect.stringContaining('extender http://x:2/say: connection refused on port 2'),
    );
    expect([world.bindCount(), world.bound]).toEqual([0, []]);
    await world.end();
  });

  it('sends nothing more when it has been stopped', async () => {
    const world = setup();
    world.putNode('a');
    await world.pass(5000);
    await world.end();
    const before = world.platform.network.http.requests.length;
    world.putPod('p', oneCpu);
    await world.pass(60_000);
    expect(world.platform.network.http.requests).toHaveLength(before);
  });
});
