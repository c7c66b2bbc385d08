import { setTimeout as sleep } from 'node:timers/promises';

import { Client, credentials, type ClientDuplexStream } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { methodOf } from '../etcd/differential/schema.ts';
import { crashesEtcd } from '../etcd/differential/scripts/bad-input.ts';
import { Side } from '../etcd/differential/side.ts';
import { decode, encode, type Fields } from '../etcd/differential/wire.ts';
import { data, headers, hello, message } from '../grpc/wire.ts';
import { describeFlavours } from './etcd-flavours.ts';
import { EtcdProcess } from './etcd-process.ts';
import { base64, call, eventually, gateway } from './etcd-tools.ts';
import { RawConnection } from './raw-connection.ts';

/**
 * Sends excessive requests to real processes, and connects clients that do not read. Memory must stay bounded,
 * and other clients must be served. test/etcd/differential compares the responses to invalid requests.
 */

const mebibyte = 1024 * 1024;

const x = (length: number): string => 'x'.repeat(length);

describe('requests that crash a real etcd', { timeout: 120_000 }, () => {
  it('do not crash drydock', async () => {
    const side = await Side.start({ flavour: 'drydock' });
    try {
      for (const step of crashesEtcd) if ('call' in step) await side.unary(step);
      expect(side.process.running, side.process.output).toBe(true);
      expect(await side.unary({ call: 'KV.Put', request: { key: 'k', value: 'v' } })).toHaveProperty(
        'ok.header',
      );
    } finally {
      await side.close();
    }
  });
});

const identity = (bytes: Buffer): Buffer => bytes;

/** Opens a dedicated connection, whose streams are read only when the test reads them. */
function connect(member: EtcdProcess): Client {
  return new Client(member.endpoint, credentials.createInsecure(), {
    'grpc.use_local_subchannel_pool': 1,
    'grpc.max_receive_message_length': -1,
  });
}

function openWatch(client: Client): ClientDuplexStream<Buffer, Buffer> {
  const call = client.makeBidiStreamRequest<Buffer, Buffer>(methodOf('Watch.Watch').path, identity, identity);
  call.on('error', () => {});
  return call;
}

const eventsOf = (bytes: Uint8Array): readonly { readonly kv: Fields }[] =>
  (decode('WatchResponse', bytes)['events'] ?? []) as unknown as readonly { readonly kv: Fields }[];
const create = (request: Fields): Buffer => encode('WatchRequest', { create_request: request });

describeFlavours('demanding and slow clients of %s', {}, (flavour) => {
  let member: EtcdProcess;
  const clients: Client[] = [];
  const openNonReading = (): Promise<RawConnection> =>
    RawConnection.open(member.ports.client, { silent: true });
  const connected = (): Client => {
    const client = connect(member);
    clients.push(client);
    return client;
  };

  beforeAll(async () => {
    member = await EtcdProcess.start({ flavour });
  });

  afterAll(async () => {
    for (const client of clients) client.close();
    await member?.close();
  });

  const put = (key: string, value: string): Promise<unknown> =>
    gateway(member, '/v3/kv/put', { key: base64(key), value: base64(value) });

  it('10,000 watches on one stream each receive every event, in bounded memory', async () => {
    const watches = 10_000;
    await put('k', 'warm');
    const before = member.residentBytes;
    const stream = openWatch(connected());
    let created = 0;
    let events = 0;
    const seen = new Uint8Array(watches);
    stream.on('data', (bytes: Buffer) => {
      const response = decode('WatchResponse', bytes);
      if (response['created'] === true) created++;
      for (const _ of (response['events'] ?? []) as readonly Fields[]) {
        events++;
        seen[Number(response['watch_id'] ?? 0)]!++;
      }
    });
    for (let i = 0; i < watches; i++) stream.write(create({ key: 'k' }));
    await eventually('all watches to be created', async () => expect(created).toBe(watches));
    for (let i = 0; i < 3; i++) await put('k', `${i}`);
    await eventually('all events', async () => expect(events).toBe(3 * watches));
    expect(seen.every((count) => count === 3)).toBe(true);
    const grown = (member.residentBytes - before) / mebibyte;
    expect(grown).toBeLessThan(100);
    stream.cancel();
    await put('k', 'after');
  });

  it('30 watchers that do not read block no other client, use bounded memory, and catch up later', async () => {
    const events = 200;
    const value = x(100_000);
    await put('s', 'warm');
    const before = member.residentBytes;
    const watch = message(create({ key: 's/', range_end: 's0' }));
    const slow = await Promise.all(Array.from({ length: 30 }, () => openNonReading()));
    for (const connection of slow)
      connection.write(hello, headers(1, methodOf('Watch.Watch').path), data(1, watch, false));
    const quick = openWatch(connected());
    let quickEvents = 0;
    quick.on('data', (bytes: Buffer) => (quickEvents += eventsOf(bytes).length));
    quick.write(create({ key: 's/', range_end: 's0' }));
    await eventually('all watchers to be registered', async () => {
      const { text } = await call(`${member.clientUrl}/metrics`);
      expect(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(text)?.[1]).toBe('31');
    });
    let worstMillis = 0;
    for (let i = 0; i < events; i++) {
      const at = performance.now();
      await put(`s/${i % 10}`, `${i}:${value}`);
      worstMillis = Math.max(worstMillis, performance.now() - at);
    }
    await eventually(
      'the fast watcher to receive all events',
      async () => expect(quickEvents).toBe(events),
      5000,
    );
    const grown = (member.residentBytes - before) / mebibyte;
    // The server may hold the written values once or twice, but not once for each of the 30 watchers.
    expect(grown).toBeLessThan(250);
    expect(worstMillis).toBeLessThan(2000);

    // Two watchers resume reading, and must receive all events in order.
    for (const connection of slow.slice(0, 2)) {
      connection.read(1);
      await eventually('all missed events', async () => {
        const seen = connection.messages(1).flatMap(eventsOf);
        expect(seen.map(({ kv }) => Number.parseInt(String(kv['value']), 10))).toEqual(
          Array.from({ length: events }, (_, i) => i),
        );
      });
    }
    // Compact the events that the others missed. Each must get a cancellation after its buffered events.
    const { header } = await gateway<{ header: { revision: string } }>(member, '/v3/kv/range', {
      key: base64('s'),
    });
    await gateway(member, '/v3/kv/compaction', header);
    await put('s/0', 'after');
    for (const connection of slow.slice(2, 4)) {
      connection.read(1);
      await eventually('the end of the watch', async () => {
        const responses = connection.messages(1).map((bytes) => decode('WatchResponse', bytes));
        expect(responses.at(-1)).toMatchObject({
          canceled: true,
          compact_revision: Number(header.revision),
        });
      });
    }
    for (const connection of slow) connection.socket.destroy();
    quick.cancel();
  });

  it('20 unread range responses of 10 MB block no other client, and use bounded memory', async () => {
    for (let i = 0; i < 100; i++) await put(`list/${i}`, x(100_000));
    const before = member.residentBytes;
    const request = message(encode('RangeRequest', { key: 'list/', range_end: 'list0' }));
    const nonReading = await Promise.all(Array.from({ length: 20 }, () => openNonReading()));
    for (const connection of nonReading)
      connection.write(hello, headers(1, methodOf('KV.Range').path), data(1, request));
    let worstMillis = 0;
    for (let i = 0; i < 20; i++) {
      const at = performance.now();
      await put('other', 'v');
      worstMillis = Math.max(worstMillis, performance.now() - at);
      await sleep(25);
    }
    const grown = (member.residentBytes - before) / mebibyte;
    expect(worstMillis).toBeLessThan(2000);
    expect(grown).toBeLessThan(500);
    for (const connection of nonReading) connection.socket.destroy();
  });
});
