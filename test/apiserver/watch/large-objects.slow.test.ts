import { beforeEach, expect, it, vi } from 'vitest';

import { watcherQueueBytesMax } from '../../../src/apiserver/watch/watcher.ts';
import { configMap, configMaps, Harness, pod, pods, WatchClient } from '../harness.ts';
import { settle } from '../test-platform.ts';

const blob = 'x'.repeat(1_000_000);
let h: Harness;
beforeEach(async () => {
  // The histories and each tenant may hold 16 MiB.
  h = await Harness.start({ more: { memoryBytes: 2 ** 30, authorizationMode: ['AlwaysAllow'] } });
});

async function write(name: string, times = 1): Promise<void> {
  const value = new TextEncoder().encode(JSON.stringify(configMap(name, { blob })));
  for (let i = 0; i < times; i++) {
    h.etcd.store.put({ key: `/registry/configmaps/default/${name}`, value });
    await settle();
  }
}

it('trims the history of the resource that is rewritten, and not that of others', async () => {
  const from = `?watch=1&resourceVersion=${h.etcd.store.revision}`;
  await h.must('POST', pods, pod('p'));
  const live = await h.watch(configMaps + from);
  await write('a', 20);
  const recent = await h.watch(`${configMaps}?watch=1&resourceVersion=${h.etcd.store.revision - 3}`);
  const [old, other] = [await h.watch(configMaps + from), await h.watch(pods + from)];
  await settle();
  expect([old.summary(), other.summary()]).toEqual([['ERROR 410'], ['ADDED p']]);
  expect([live.events.length, recent.events.length]).toEqual([20, 3]);
});

it('ends a watch that falls behind by too many bytes, and sends one large event per chunk', async () => {
  await write('a');
  await write('b');
  const { body } = await h.respond('GET', `${configMaps}?watch=1`);
  await write('a', 20);
  const megabytes = [];
  for await (const chunk of body) megabytes.push(Math.round(chunk.length / 1e6));
  expect(megabytes).toEqual(Array.from({ length: 2 + Math.ceil(watcherQueueBytesMax.value / 1e6) }, () => 1));
});

it("breaks off a tenant's unread watches when their queues together exceed its limit", async () => {
  const aborted: string[] = [];
  const watch = (name: string, query: string) =>
    h.server.handle({
      method: 'GET',
      path: `${configMaps}?watch=1${query}`,
      headers: {},
      body: new Uint8Array(),
      identity: { user: 'tenant', groups: [] },
      transfer: () => ({ abort: () => aborted.push(name), whenEnded() {} }),
    });
  const reading = new WatchClient((await watch('reading', '')).body);
  for (const name of 'abc') {
    await watch(name, `&fieldSelector=metadata.name=${name}`);
    await write(name, 10);
    await h.platform.clock.advance(1);
  }
  await vi.waitFor(() => expect(reading.events).toHaveLength(30));
  expect(aborted).toEqual(['a']);
});
