import { describe, expect, it } from 'vitest';

import { ProposalBatcher } from '../../../src/etcd/member/proposal-batcher.ts';
import { FakeClock } from '../../client/fake-platform.ts';
import { StoreCluster } from '../store-cluster.ts';

describe('a held batch', () => {
  function hold() {
    const clock = new FakeClock();
    const decisions: string[] = [];
    const batcher = new ProposalBatcher(clock, () => decisions.push(batcher.decide(1, 100)));
    expect(batcher.decide(1, 100)).toBe('later');
    return { clock, batcher, decisions };
  }

  it('is released after 10 ms, even if more proposals arrive', async () => {
    const { clock, batcher, decisions } = hold();
    await clock.advance(5);
    expect([batcher.decide(2, 100), decisions]).toEqual(['later', []]);
    await clock.advance(5);
    expect(decisions).toEqual(['together']);
    expect(batcher.decide(1, 0)).toBe('singly');
  });

  it('is released early, and only once, when it is as large as what is in flight', async () => {
    const { clock, batcher, decisions } = hold();
    batcher.decide(100, 100);
    await clock.advance(0);
    expect(decisions).toEqual(['together']);
    await clock.advance(100);
    expect(decisions).toEqual(['together']);
  });
});

describe('after a burst', () => {
  /** Runs 1,000 ms in which `arrivals` returns each millisecond's proposals. A batch is applied after 1 ms. */
  async function run(arrivals: (pendingCount: number) => number) {
    const clock = new FakeClock();
    const batches: number[] = [];
    let [waiting, inFlight] = [20, 0];
    const decide = () => {
      if (waiting === 0 || batcher.decide(waiting, inFlight) === 'later') return;
      batches.push(waiting);
      [waiting, inFlight] = [0, inFlight + waiting];
    };
    const batcher = new ProposalBatcher(clock, decide);
    for (let millis = 0; millis < 1000; millis++) {
      const applied = inFlight;
      decide();
      await clock.advance(1);
      inFlight -= applied;
      waiting += arrivals(waiting + inFlight);
    }
    return batches;
  }

  it('a steady stream of proposals shares a round every 4 ms', async () => {
    expect(new Set((await run(() => 3)).slice(1))).toEqual(new Set([12]));
  });

  it('a slow stream is held only once more', async () => {
    expect(new Set((await run(() => 1)).slice(2))).toEqual(new Set([1]));
  });

  it.each([1, 12, 20])('%d clients that await their responses lose hardly any rounds', async (count) => {
    const batches = await run((pendingCount) => Math.max(0, count - pendingCount));
    expect(batches.length).toBeGreaterThan(0.98 * 500);
  });
});

it.each([
  { count: 3, valueBytes: 10, expected: [1, 1, 1] },
  { count: 50, valueBytes: 10, expected: [50] },
  { count: 25, valueBytes: 950, expected: [10, 10, 5] },
  { count: 20, valueBytes: 11_000, expected: Array.from({ length: 20 }, () => 1) },
])(
  'a follower forwards $count puts of $valueBytes bytes in order',
  async ({ count, valueBytes, expected }) => {
    const sizes: number[] = [];
    const observer = new Proxy(
      {
        traced: undefined,
        sent: (_id, { type, entries }) => type === 'MsgProp' && sizes.push(entries.length),
      },
      { get: (own, name) => (name in own ? own[name] : () => {}) },
    );
    const cluster = new StoreCluster(1, { observer, appendBytesMax: 10_000 });
    const leader = await cluster.elect();
    await cluster.world.run({ forMillis: 1000 });
    sizes.length = 0;
    const client = cluster.client(cluster.hosts.find((host) => host !== leader)!);
    const value = new Uint8Array(valueBytes);
    const responses = await cluster.settle('puts', () =>
      Promise.all(Array.from({ length: count }, (_, i) => client.put({ key: `k${i}`, value }))),
    );
    expect(sizes).toEqual(expected);
    expect(responses.map(({ header }) => header.revision)).toEqual(responses.map((_, i) => i + 2));
  },
);
