import { spawn, type ChildProcess } from 'node:child_process';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import type { Body, Envelope } from '../../src/maelstrom/node.ts';

const drydock = resolve(import.meta.dirname, '../../dist/program/cli/drydock.js');

/** A minimal Maelstrom network that routes lines between node processes and acts as their clients. */
class Network {
  readonly #nodes = new Map<string, ChildProcess>();
  readonly #waiting = new Map<string, (body: Body) => void>();
  /** The node whose messages to and from other nodes are dropped. */
  isolated: string | undefined;
  #next = 1;

  start(names: readonly string[]): void {
    for (const name of names) {
      const child = spawn(process.execPath, [drydock, 'maelstrom'], { stdio: ['pipe', 'pipe', 'inherit'] });
      this.#nodes.set(name, child);
      createInterface({ input: child.stdout }).on('line', (line) =>
        this.#route(JSON.parse(line) as Envelope),
      );
    }
  }

  #route(message: Envelope): void {
    const { src, dest, body } = message;
    const waiting = this.#waiting.get(`${dest}/${body.in_reply_to}`);
    if (waiting !== undefined) {
      waiting(body);
      return;
    }
    if (src === this.isolated || dest === this.isolated) return;
    const stdin = this.#nodes.get(dest)?.stdin;
    // At shutdown, the nodes exit one after another.
    if (stdin?.writable === true) stdin.write(`${JSON.stringify(message)}\n`);
  }

  /** Sends a request as a new client and returns the response, or a timeout error. */
  async request(dest: string, body: Body, timeoutMillis = 6000): Promise<Body> {
    const id = this.#next++;
    const client = `c${id}`;
    return await new Promise((settle) => {
      const timer = setTimeout(() => settle({ type: 'error', code: 0 }), timeoutMillis);
      this.#waiting.set(`${client}/${id}`, (response) => {
        clearTimeout(timer);
        settle(response);
      });
      const message: Envelope = { src: client, dest, body: { ...body, msg_id: id } };
      this.#nodes.get(dest)!.stdin!.write(`${JSON.stringify(message)}\n`);
    });
  }

  /**
   * Retries while the response has one of the error codes in `again`. For requests that must not be applied
   * twice, pass `[11]`, which guarantees that nothing happened.
   */
  async requestWithRetry(dest: string, body: Body, again: readonly number[] = [0, 11, 13]): Promise<Body> {
    for (;;) {
      const response = await this.request(dest, body);
      if (response.type !== 'error' || !again.includes(response['code'] as number)) return response;
      await new Promise((wake) => setTimeout(wake, 100));
    }
  }

  async stop(): Promise<number[]> {
    return await Promise.all(
      [...this.#nodes.values()].map(
        (child) =>
          new Promise<number>((done) => {
            child.once('exit', (code) => done(code ?? -1));
            child.stdin!.end();
          }),
      ),
    );
  }
}

describe('drydock maelstrom', () => {
  const names = ['n1', 'n2', 'n3'];
  const network = new Network();

  beforeAll(async () => {
    network.start(names);
    for (const name of names) {
      expect(
        await network.request(name, { type: 'init', node_id: name, node_ids: names }, 30_000),
      ).toMatchObject({
        type: 'init_ok',
      });
    }
  });

  afterAll(async () => {
    expect(await network.stop()).toEqual([0, 0, 0]);
  });

  it('serves lin-kv with the error codes of Maelstrom', async () => {
    expect(await network.requestWithRetry('n1', { type: 'read', key: 7 })).toMatchObject({
      type: 'error',
      code: 20,
    });
    expect(await network.requestWithRetry('n1', { type: 'cas', key: 7, from: 1, to: 2 })).toMatchObject({
      code: 20,
    });
    expect(await network.requestWithRetry('n1', { type: 'write', key: 7, value: 1 })).toMatchObject({
      type: 'write_ok',
    });
    expect(await network.requestWithRetry('n2', { type: 'read', key: 7 })).toMatchObject({
      type: 'read_ok',
      value: 1,
    });
    expect(await network.requestWithRetry('n3', { type: 'cas', key: 7, from: 5, to: 2 })).toMatchObject({
      code: 22,
    });
    expect(await network.requestWithRetry('n3', { type: 'cas', key: 7, from: 1, to: 2 })).toMatchObject({
      type: 'cas_ok',
    });
    expect(await network.requestWithRetry('n1', { type: 'read', key: 7 })).toMatchObject({ value: 2 });
    expect(await network.requestWithRetry('n1', { type: 'dance' })).toMatchObject({
      type: 'error',
      code: 10,
    });
  });

  it('runs transactions atomically', async () => {
    const appends = Array.from({ length: 30 }, (_, i) =>
      network.requestWithRetry(
        names[i % 3]!,
        {
          type: 'txn',
          txn: [
            ['append', 'a', i],
            ['r', 'a', null],
            ['append', 'b', i],
          ],
        },
        [11],
      ),
    );
    const responses = await Promise.all(appends);
    const done = responses.flatMap((body, i) => (body.type === 'txn_ok' ? [i] : []));
    expect(done.length).toBeGreaterThan(0);
    const { txn } = (await network.requestWithRetry('n2', {
      type: 'txn',
      txn: [
        ['r', 'a', null],
        ['r', 'b', null],
      ],
    })) as unknown as { txn: [string, string, number[]][] };
    const [a, b] = txn.map(([, , list]) => list);
    expect(a).toEqual(b);
    expect(new Set(a).size).toBe(a!.length);
    expect(a).toEqual(expect.arrayContaining(done));
    for (const body of responses) {
      if (body.type !== 'txn_ok') continue;
      const [, read] = body['txn'] as [string, string, number[]][];
      expect(a!.slice(0, read![2].length)).toEqual(read![2]);
    }
  });

  it('keeps serving while a node is isolated, and then brings it up to date', async () => {
    await network.requestWithRetry('n1', { type: 'write', key: 1, value: 'before' });
    network.isolated = 'n1';
    expect(await network.requestWithRetry('n2', { type: 'write', key: 1, value: 'after' })).toMatchObject({
      type: 'write_ok',
    });
    // An isolated node must not serve stale reads.
    expect(await network.request('n1', { type: 'read', key: 1 }, 8000)).toMatchObject({ type: 'error' });
    network.isolated = undefined;
    expect(await network.requestWithRetry('n1', { type: 'read', key: 1 })).toMatchObject({
      value: 'after',
    });
  });
});
