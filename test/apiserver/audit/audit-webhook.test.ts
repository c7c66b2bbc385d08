import { expect, it } from 'vitest';

import { AuditPolicy } from '../../../src/apiserver/audit/audit-policy.ts';
import type { AuditWebhookOptions } from '../../../src/apiserver/audit/audit-webhook.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { configMap, configMaps, Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

/** Records one event per request: on completion, or on receipt in strict mode. */
const policyFor = (mode: AuditWebhookOptions['mode']) =>
  new AuditPolicy({
    apiVersion: 'audit.k8s.io/v1',
    kind: 'Policy',
    omitStages: [mode === 'blocking-strict' ? 'ResponseComplete' : 'RequestReceived'],
    rules: [{ level: 'Request', resources: [{ group: '', resources: ['configmaps'] }] }],
  });

/**
 * Records the event lists that it receives. `status` is its response: 0 refuses the connection and `never`
 * hangs.
 */
class Sink {
  status: number | 'never' = 200;
  readonly lists: Json[][] = [];

  async take(body: Uint8Array): Promise<{ status: number; headers: {}; body: Uint8Array }> {
    const { kind, apiVersion, items } = JSON.parse(new TextDecoder().decode(body)) as Json;
    expect([kind, apiVersion]).toEqual(['EventList', 'audit.k8s.io/v1']);
    this.lists.push(items as Json[]);
    if (this.status === 'never') await new Promise(() => {});
    if (this.status === 0) throw new NetworkError('ECONNREFUSED', 'away');
    return { status: this.status as number, headers: {}, body: new Uint8Array(0) };
  }

  get sizes(): readonly number[] {
    return this.lists.map(({ length }) => length);
  }
}

async function start(more: Partial<AuditWebhookOptions> = {}): Promise<{ h: Harness; sink: Sink }> {
  const sink = new Sink();
  const webhook: AuditWebhookOptions = {
    url: 'https://sink.test/events',
    connection: async () => ({ tls: { ca: '', serverName: '' }, headers: {} }),
    mode: 'batch',
    initialBackoffMillis: 10_000,
    bufferSize: 10,
    batchMax: 4,
    waitMillisMax: 30_000,
    ...more,
  };
  const platform = testPlatform(1, (_address, { body }) => sink.take(body));
  return { h: await Harness.start({ platform, audit: { policy: policyFor(webhook.mode), webhook } }), sink };
}

const sendRequests = async (h: Harness, times: number): Promise<void> => {
  for (let i = 0; i < times; i++) expect((await h.get(configMaps)).status).toBe(200);
};

const lostOf = async (h: Harness): Promise<number> =>
  Number(
    /^apiserver_audit_error_total\{plugin="webhook"\} (\d+)$/m.exec((await h.get('/metrics')).text)?.[1],
  );

it('sends a batch when it is full or has waited long enough', async () => {
  const { h, sink } = await start();
  await sendRequests(h, 5);
  await settle();
  expect(sink.sizes).toEqual([4]);
  await h.platform.clock.advance(29_000);
  expect(sink.sizes).toEqual([4]);
  await h.platform.clock.advance(1_000);
  expect(sink.sizes).toEqual([4, 1]);
  expect(sink.lists[0]![0]).toMatchObject({ stage: 'ResponseComplete', verb: 'list' });
});

it('retries, and counts the events that are finally lost', async () => {
  const { h, sink } = await start();
  sink.status = 503;
  await sendRequests(h, 4);
  await h.platform.clock.advance(12_000);
  expect(sink.sizes).toEqual([4, 4]);
  expect(await lostOf(h)).toBe(0);
  await h.platform.clock.advance(200_000);
  expect(sink.sizes).toEqual([4, 4, 4, 4, 4]);
  expect(await lostOf(h)).toBe(4);
});

it('blocks no request while the sink hangs, and bounds its buffer', async () => {
  const { h, sink } = await start({ batchMax: 1 });
  sink.status = 'never';
  await sendRequests(h, 40);
  // 15 are in flight and 10 are buffered.
  expect(sink.lists).toHaveLength(15);
  expect(await lostOf(h)).toBe(15);
});

it('throttles batches', async () => {
  const { h, sink } = await start({ batchMax: 1, throttle: { burst: 2, perSecond: 1 } });
  await sendRequests(h, 5);
  await settle();
  expect(sink.lists).toHaveLength(2);
  await h.platform.clock.advance(2_000);
  expect(sink.lists).toHaveLength(4);
});

it('truncates events that are too long', async () => {
  const { h, sink } = await start({ batchMax: 1, sizes: { eventBytesMax: 1_500, batchBytesMax: 10_000 } });
  await h.must('POST', configMaps, configMap('small', { a: 'b' }));
  await h.must('POST', configMaps, configMap('large', { a: 'b'.repeat(2_000) }));
  await settle();
  const [[small], [large]] = sink.lists as [[Json], [Json]];
  expect(small['requestObject']).toBeDefined();
  expect(large).toMatchObject({ annotations: { 'audit.k8s.io/truncated': 'true' }, verb: 'create' });
  expect(large['requestObject']).toBeUndefined();
});

it('fails a request whose event cannot be delivered in strict mode', async () => {
  const { h, sink } = await start({ mode: 'blocking-strict', initialBackoffMillis: 1_000 });
  await h.must('POST', configMaps, configMap('seen'));
  sink.status = 0;
  const unseen = h.call('POST', configMaps, configMap('unseen'));
  await h.platform.clock.advance(15_000);
  expect((await unseen).json).toMatchObject({
    code: 500,
    message: expect.stringContaining('failed to store'),
  });
  sink.status = 200;
  expect((await h.get(`${configMaps}/unseen`)).status).toBe(404);
  expect(sink.sizes).toEqual([1, 1, 1, 1, 1, 1, 1]);
});

it('flushes buffered events when the server stops', async () => {
  const { h, sink } = await start();
  await sendRequests(h, 2);
  await h.server.stop();
  expect(sink.sizes).toEqual([2]);
});

it('stops waiting for a sink that hangs in blocking mode', async () => {
  const { h, sink } = await start({ mode: 'blocking' });
  sink.status = 'never';
  const sent = sendRequests(h, 3);
  await settle();
  await h.platform.clock.advance(1_000);
  await sent;
  await settle();
  expect(sink.sizes).toEqual([1, 1, 1]);
});

it.each([
  [200, 0],
  ['never', 2],
])('bounds the size of the events that it holds: a sink that responds %s loses %i', async (status, lost) => {
  const { h, sink } = await start({ batchMax: 400, bufferSize: 10_000 });
  sink.status = status;
  // The server examines each character before the slash, to derive a field manager.
  const headers = { 'user-agent': 'x/'.padEnd(4 * 2 ** 20, 'x') };
  for (let i = 0; i < 10; i++) {
    await h.call('GET', configMaps, undefined, { headers });
    await settle();
  }
  expect(await lostOf(h)).toBe(lost);
});
