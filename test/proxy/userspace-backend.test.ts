import { describe, expect, it } from 'vitest';

import { concatBytes, decodeUtf8, encodeUtf8, equalBytes } from '../../src/base/bytes.ts';
import type { NetworkError } from '../../src/platform/errors.ts';
import type { Listener } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { StreamEvents } from '../../src/platform/streams.ts';
import { UserspaceBackend } from '../../src/proxy/userspace-backend.ts';
import { osWorld, simWorld } from '../kubelet/worlds.ts';
import type { World } from '../platform/worlds.ts';
import { ruleOf } from './objects.ts';

type ProxyWorld = World & { readonly platform: Platform };

const service = { host: '127.97.0.10', port: 23_480 };
const ignore: StreamEvents = { data() {}, drained() {}, ended() {}, closed() {} };

/** Connects, sends `text` and half-closes. Resolves with everything received until the connection closes. */
async function exchange(platform: Platform, text: string, address = service): Promise<string> {
  const chunks: Uint8Array[] = [];
  const done = Promise.withResolvers<void>();
  const stream = await platform.network.streams.connect(address, {
    data: (bytes) => void chunks.push(bytes),
    drained() {},
    ended: () => done.resolve(),
    closed: () => done.resolve(),
  });
  if (text !== '') stream.write(encodeUtf8(text));
  stream.end();
  await done.promise;
  stream.destroy();
  return decodeUtf8(concatBytes(chunks));
}

/** Starts a server that responds with its address and the input, but only after the client half-closes. */
async function startEcho(platform: Platform, host: string, port = 8080): Promise<Listener> {
  return await platform.network.streams.listen({ host, port }, (stream) => {
    const chunks: Uint8Array[] = [];
    return {
      ...ignore,
      data: (bytes) => void chunks.push(bytes),
      ended: () => {
        stream.write(encodeUtf8(`${host}: `));
        if (chunks.length > 0) stream.write(concatBytes(chunks));
        stream.end();
      },
    };
  });
}

function proxySuite(name: string, createWorld: () => Promise<ProxyWorld>): void {
  describe(`userspace proxy: ${name}`, () => {
    const rule = (hosts: readonly string[]) =>
      ruleOf(
        hosts.map((ip) => ({ ip, port: 23_481 })),
        { port: service.port, key: 'web' },
      );
    const inWorld = async (
      work: (
        platform: Platform,
        backend: UserspaceBackend,
        echo: (host: string) => Promise<Listener>,
      ) => Promise<void>,
    ): Promise<void> => {
      const world = await createWorld();
      const { platform } = world;
      const backend = new UserspaceBackend(platform, {
        serviceAddress: (clusterIP) => clusterIP.replace('127.96', '127.97'),
        nodePortHost: '127.97.0.1',
        bindRetryMillis: 50,
        connectTimeoutMillis: 1_000,
      });
      const listeners: Listener[] = [];
      try {
        await world.run(async () => {
          try {
            await work(platform, backend, async (host) => {
              const listener = await startEcho(platform, host, 23_481);
              listeners.push(listener);
              return listener;
            });
          } finally {
            await backend.close();
            for (const listener of listeners) await listener.close();
          }
        });
      } finally {
        await world.close();
      }
    };

    it('serves a node port with its own set of endpoints', () =>
      inWorld(async (platform, backend, echo) => {
        const hosts = ['127.21.0.2', '127.21.0.3'];
        for (const host of hosts) await echo(host);
        const both = rule(hosts);
        const localEndpoints = both.endpoints.slice(1);
        const externalAccess = { nodePort: 23_482, ips: [], endpoints: both.endpoints, localEndpoints };
        await backend.apply({ set: [{ ...both, externalAccess }], removed: [] });
        const outside = { host: '127.97.0.1', port: 23_482 };
        expect(await exchange(platform, 'one', outside)).toBe('127.21.0.3: one');
        expect(await exchange(platform, 'two', outside)).toBe('127.21.0.3: two');
        await backend.apply({ set: [both], removed: [] });
        await expect(exchange(platform, 'three', outside)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
      }));

    it('relays to the endpoints in round-robin order, with half-close', () =>
      inWorld(async (platform, backend, echo) => {
        const hosts = ['127.21.0.2', '127.21.0.3'];
        for (const host of hosts) await echo(host);
        await backend.apply({ set: [rule(hosts)], removed: [] });
        const responses: string[] = [];
        for (const text of ['one', 'two', 'three']) responses.push(await exchange(platform, text));
        expect(responses).toEqual([`${hosts[0]}: one`, `${hosts[1]}: two`, `${hosts[0]}: three`]);
      }));

    it('relays a large request', () =>
      inWorld(async (platform, backend, echo) => {
        await echo('127.21.0.2');
        await backend.apply({ set: [rule(['127.21.0.2'])], removed: [] });
        const text = 'sea'.repeat(2 * 1024 * 1024);
        const response = await exchange(platform, text);
        expect(response.length).toBe('127.21.0.2: '.length + text.length);
        expect(response.endsWith(text)).toBe(true);
      }));

    it('closes connections immediately when there are no endpoints', () =>
      inWorld(async (platform, backend) => {
        await backend.apply({ set: [rule([])], removed: [] });
        // The reset may arrive before or after the connection is established.
        expect(
          await exchange(platform, 'hello').catch((error: unknown) => (error as NetworkError).code),
        ).toMatch(/^(ECONNRESET)?$/);
      }));

    it('applies a changed rule, and stops listening for a removed one', () =>
      inWorld(async (platform, backend, echo) => {
        const host = '127.21.0.2';
        await echo(host);
        await backend.apply({ set: [rule([])], removed: [] });
        await backend.apply({ set: [rule([host])], removed: [] });
        expect(await exchange(platform, 'x')).toBe(`${host}: x`);
        await backend.apply({ set: [], removed: ['web'] });
        await expect(exchange(platform, 'x')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
      }));

    it('tries the next endpoint when one is dead', () =>
      inWorld(async (platform, backend, echo) => {
        const alive = '127.21.0.3';
        await echo(alive);
        const both = rule([]);
        const endpoints = [
          { ip: '127.21.0.2', port: 23_481 },
          { ip: alive, port: 23_481 },
        ];
        await backend.apply({ set: [{ ...both, endpoints }], removed: [] });
        for (const text of ['one', 'two', 'three'])
          expect(await exchange(platform, text)).toBe(`${alive}: ${text}`);
      }));

    it('closes when every endpoint is dead', () =>
      inWorld(async (platform, backend) => {
        await backend.apply({ set: [rule(['127.21.0.2', '127.21.0.3'])], removed: [] });
        expect(await exchange(platform, 'hello')).toBe('');
      }));

    it('retries binding an address that is in use', () =>
      inWorld(async (platform, backend, echo) => {
        const host = '127.21.0.2';
        await echo(host);
        const squatter = await startEcho(platform, service.host, service.port);
        await backend.apply({ set: [rule([host])], removed: [] });
        expect(await exchange(platform, 'x')).toBe(`${service.host}: x`);
        await squatter.close();
        let response = '';
        for (let i = 0; i < 200 && response === ''; i++) {
          await platform.clock.sleep(20);
          response = await exchange(platform, 'x').catch(() => '');
        }
        expect(response).toBe(`${host}: x`);
      }));

    it('relays a large response intact to a slow reader', () =>
      inWorld(async (platform, backend) => {
        const host = '127.21.0.2';
        const size = 4 * 1024 * 1024;
        const payload = Uint8Array.from({ length: size }, (_, index) => (index * 31 + (index >> 8)) & 255);
        let writtenAhead = 0;
        const listener = await platform.network.streams.listen({ host, port: 23_481 }, (stream) => {
          let sent = 0;
          const pump = (): void => {
            while (sent < size) {
              const piece = payload.subarray(sent, (sent += 64 * 1024));
              writtenAhead = sent;
              if (!stream.write(piece)) return;
            }
            stream.end();
          };
          return { ...ignore, data: pump, drained: pump };
        });
        await backend.apply({ set: [rule([host])], removed: [] });
        const chunks: Uint8Array[] = [];
        const done = Promise.withResolvers<void>();
        const client = await platform.network.streams.connect(service, {
          data: (bytes) => void chunks.push(bytes),
          drained() {},
          ended: () => done.resolve(),
          closed: () => done.resolve(),
        });
        client.pause();
        client.write(encodeUtf8('go'));
        await platform.clock.sleep(300);
        const aheadBytes = writtenAhead;
        client.resume();
        await done.promise;
        client.destroy();
        await listener.close();
        expect(equalBytes(concatBytes(chunks), payload)).toBe(true);
        // On a real host the kernel's buffers can absorb the response, so backpressure is checked only in
        // simulation.
        if (name === 'sim') expect(aheadBytes).toBeLessThan(size);
      }));
  });
}

proxySuite('os', osWorld);
proxySuite('sim', simWorld);

it('serves a node port on 127.0.0.1 once no other program has it', async () => {
  const { platform, run } = await simWorld();
  const options = { serviceAddress: (ip) => ip, nodePortHost: 'node-1', servesLoopback: true };
  const backend = new UserspaceBackend(platform, options);
  const local = { host: '127.0.0.1', port: 30_500 };
  const rule = ruleOf([{ ip: '127.21.0.2', port: 8080 }]);
  const externalAccess = { nodePort: local.port, ips: [], endpoints: rule.endpoints, localEndpoints: [] };
  await run(async () => {
    await startEcho(platform, '127.21.0.2');
    const program = await startEcho(platform, local.host, local.port);
    await backend.apply({ set: [{ ...rule, externalAccess }], removed: [] });
    expect(await exchange(platform, 'one', local)).toBe('127.0.0.1: one');
    await program.close();
    await platform.clock.sleep(11_000);
    expect(await exchange(platform, 'two', local)).toBe('127.21.0.2: two');
    await backend.close();
  });
});
