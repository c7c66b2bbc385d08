import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { deal, FairQueues, type Seat } from '../../../src/apiserver/flow-control/fair-queues.ts';
import { PriorityLevels } from '../../../src/apiserver/flow-control/priority-levels.ts';
import type { PriorityLevel } from '../../../src/apiserver/flow-control/priority-levels.ts';
import { shareSeats } from '../../../src/apiserver/flow-control/seat-shares.ts';
import { flowControlObjects } from '../../../src/apiserver/flow-control/default-objects.ts';
import { describeRecorded, recordedJson } from '../../api/recorded.ts';
import { Harness, pods } from '../harness.ts';
import type { Json } from '../harness.ts';
import { ManualClock, settle } from '../test-platform.ts';

const settings = { seats: 4, queues: 64, handSize: 6, queueLengthLimit: 50 };
const serviceMillis = 10;

describe('fair queues', () => {
  it('keep the latency of other users within twice the normal value while one user floods the server', async () => {
    const clock = new ManualClock();
    const queues = new FairQueues(clock, settings);
    const request = async (user: string): Promise<number | undefined> => {
      const start = clock.monotonicMillis();
      const seat = await queues.acquire(user, 15_000);
      if (seat === undefined) return undefined;
      await clock.sleep(serviceMillis);
      seat.release();
      return clock.monotonicMillis() - start;
    };
    const flood = Array.from({ length: 1_000 }, () => request('flood'));
    const latencies: number[] = [];
    for (let i = 0; i < 20; i++) {
      void request('other').then((millis) => latencies.push(millis ?? Infinity));
      await clock.advance(25);
    }
    await clock.advance(20_000);
    expect(latencies).toHaveLength(20);
    expect(Math.max(...latencies)).toBeLessThanOrEqual(2 * serviceMillis);
    const results = await Promise.all(flood);
    const served = results.filter((millis) => millis !== undefined).length;
    expect(served, 'the flood fills only its own queues').toBe(
      settings.seats + 6 * settings.queueLengthLimit,
    );
  });

  it('give a free seat to the flow with the least seat time, ahead of queued requests', async () => {
    const clock = new ManualClock();
    const queues = new FairQueues(clock, settings);
    const seated: { readonly user: string; readonly seat: Seat | undefined }[] = [];
    const send = async (user: string): Promise<void> => {
      const seat = await queues.acquire(user, 15_000);
      seated.push({ user, seat });
    };
    for (let i = 0; i < 100; i++) void send('flood');
    await settle();
    for (const { seat } of seated) seat?.release();
    void send('other');
    await settle();
    expect(seated.map(({ user }) => user).indexOf('other')).toBe(settings.seats);
  });

  it('deal each flow a stable hand of distinct queues', async () => {
    await fc.assert(
      fc.property(
        fc.string(),
        fc.integer({ min: 1, max: 128 }),
        fc.integer({ min: 1, max: 8 }),
        (flow, queues, handSize) => {
          const hand = deal(flow, { queues, handSize });
          expect(new Set(hand).size).toBe(Math.min(queues, handSize));
          expect(hand.every((card) => card >= 0 && card < queues)).toBe(true);
          expect(deal(flow, { queues, handSize })).toEqual(hand);
        },
      ),
    );
  });
});

describe('seat allocation', () => {
  const claims = fc.array(
    fc
      .tuple(fc.nat(100), fc.nat(100), fc.nat(200), fc.double({ min: 0, max: 300, noNaN: true }))
      .map(([kept, more, borrowed, wanted]) => {
        const needed = kept + more;
        return { kept, needed, most: needed + borrowed, wanted: Math.max(needed, wanted) };
      }),
    { minLength: 1, maxLength: 10 },
  );

  it('distributes all seats within the needs and the limits of each level', async () => {
    await fc.assert(
      fc.property(fc.nat(2_000), claims, (seats, requested) => {
        const shares = shareSeats(seats, requested);
        const sumOf = (key: 'kept' | 'needed' | 'most') =>
          requested.reduce((sum, claim) => sum + claim[key], 0);
        for (const [i, { kept, needed, most }] of requested.entries()) {
          expect(shares[i]).toBeLessThanOrEqual(most);
          expect(shares[i]).toBeGreaterThanOrEqual(seats > sumOf('needed') ? needed : kept);
        }
        const given = shares.reduce((sum, share) => sum + share, 0);
        const possible = requested.some(({ wanted }) => wanted > 0) ? Math.min(seats, sumOf('most')) : 0;
        // Each share is rounded. Seats that no level wants are not allocated.
        if (requested.every(({ wanted }) => wanted > 0) && seats >= sumOf('kept')) {
          expect(Math.abs(given - possible)).toBeLessThanOrEqual(requested.length / 2 + 0.5);
        }
      }),
      { examples: [[2, [{ kept: 0, needed: 0, most: 2, wanted: 5e-324 }]]] },
    );
  });

  it('lends the seats of idle levels and reclaims them', async () => {
    const clock = new ManualClock();
    const level = (name: string, more: Json) => ({
      metadata: { name },
      spec: {
        type: 'Limited',
        limited: {
          nominalConcurrencyShares: 10,
          limitResponse: { type: 'Queue', queuing: { queues: 8, handSize: 2, queueLengthLimit: 50 } },
          ...more,
        },
      },
    });
    const levels = new PriorityLevels(clock, 20);
    const objects = [level('busy', { borrowingLimitPercent: 50 }), level('idle', { lendablePercent: 80 })];
    levels.configure(objects as unknown as PriorityLevel[]);
    let served = 0;
    const send = (name: string, count: number): void => {
      served = 0;
      for (let i = 0; i < count; i++)
        void levels
          .get(name)!
          .enter(String(i), 60_000)
          .then(() => served++);
    };
    const pass = async (): Promise<void> => {
      await clock.advance(10_000);
      levels.lend();
      await clock.advance(1);
    };
    send('busy', 30);
    await clock.advance(1);
    expect(served, 'its nominal seats').toBe(10);
    await pass();
    expect(served, 'plus 50% borrowed').toBe(15);
    send('idle', 10);
    await clock.advance(1);
    expect(served, 'only the seats that it has not lent').toBeLessThan(10);
    await pass();
    expect(served, 'all of its nominal seats').toBe(10);
  });
});

describe('the server', () => {
  it('reports the flow schema and priority level, and rejects excess requests', async () => {
    const h = await Harness.start();
    await settle();
    const group = '/apis/flowcontrol.apiserver.k8s.io/v1';
    const uidOf = async (path: string) => (await h.must('GET', `${group}/${path}`))['metadata'].uid as string;
    const identity = { user: 'system:serviceaccount:default:a', groups: ['system:serviceaccounts'] };
    const response = await h.call('GET', pods, undefined, { identity });
    expect(response.status).toBe(403);
    expect(response.headers).toMatchObject({
      'x-kubernetes-pf-flowschema-uid': await uidOf('flowschemas/service-accounts'),
      'x-kubernetes-pf-prioritylevel-uid': await uidOf('prioritylevelconfigurations/workload-low'),
    });
    const levels = `${group}/prioritylevelconfigurations/global-default`;
    const reject = {
      type: 'Limited',
      limited: { nominalConcurrencyShares: 0, limitResponse: { type: 'Reject' } },
    };
    const level = await h.must('GET', levels);
    await h.must('PUT', levels, { ...level, spec: reject });
    await settle();
    const rejected = await h.call('GET', pods, undefined, { identity: { user: 'u', groups: [] } });
    expect([rejected.status, rejected.headers['retry-after']]).toEqual([429, '1']);
    expect((await h.get(pods)).status, 'masters are exempt').toBe(200);
  });
});

describe('a flood', () => {
  const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it('gets one response per event loop iteration, and other users are served in between', async () => {
    const h = await Harness.start({ more: { authorizationMode: ['AlwaysAllow'] } });
    const path = '/api/v1/namespaces';
    let now = h.platform.clock.monotonicMillis();
    h.platform.clock.monotonicMillis = () => now;
    let completed = 0;
    const flooding = { isOver: false };
    const sendForever = async (): Promise<void> => {
      while (!flooding.isOver) {
        const { status } = await h.call('GET', path, undefined, { identity: { user: 'flood', groups: [] } });
        expect(status).toBe(200);
        completed++;
      }
    };
    // Simulate a store whose responses arrive together in one packet.
    let packet = Promise.withResolvers<void>();
    const pass = (): Promise<void> => packet.promise;
    const deliver = (): void => {
      packet.resolve();
      packet = Promise.withResolvers<void>();
    };
    const range = h.etcd.range.bind(h.etcd);
    h.etcd.range = (request) => pass().then(() => range(request));
    h.etcd.beforeTxn = pass;
    const flood = Array.from({ length: 100 }, sendForever);
    await nextIteration();
    const perIteration: number[] = [];
    const waits: number[] = [];
    for (let i = 0; i < 200; i++) {
      const before = completed;
      if (i % 20 === 0) deliver();
      await nextIteration();
      now++;
      perIteration.push(completed - before);
      if (i % 10 > 0) continue;
      const identity = { user: 'other', groups: [] };
      const { status } = await h.call('GET', `${path}?resourceVersion=0`, undefined, { identity });
      expect(status).toBe(200);
      waits.push(completed - before);
    }
    flooding.isOver = true;
    h.etcd.range = range;
    h.etcd.beforeTxn = undefined;
    deliver();
    expect(Math.max(...perIteration)).toBe(1);
    expect(Math.max(...waits)).toBeLessThanOrEqual(2);
    await Promise.all(flood);
  });

  it('is not starved by a flood of exempt requests', async () => {
    const h = await Harness.start({ more: { authorizationMode: ['AlwaysAllow'] } });
    const path = '/api/v1/namespaces?resourceVersion=0';
    let completed = 0;
    const flood = Array.from({ length: 200 }, async () => {
      await h.call('GET', path, undefined, { identity: { user: 'flood', groups: [] } });
      completed++;
    });
    await nextIteration();
    const before = completed;
    for (let turns = 0; turns < 10; turns++) {
      await Promise.all(Array.from({ length: 20 }, () => h.get(path)));
      await nextIteration();
    }
    // Each of nine seats starts in one iteration and responds in the next. One unit of work per iteration
    // would complete only five.
    expect(completed - before).toBeGreaterThanOrEqual(4 * 9);
    await Promise.all(flood);
  });

  it('does not delay the completed requests of other users', async () => {
    const h = await Harness.start({ more: { authorizationMode: ['AlwaysAllow'] } });
    const packet = Promise.withResolvers<void>();
    h.etcd.beforeTxn = () => packet.promise;
    const completed: string[] = [];
    const create = async (user: string): Promise<void> => {
      const body = { metadata: { generateName: user } };
      const { status } = await h.call('POST', '/api/v1/namespaces/default/configmaps', body, {
        identity: { user, groups: [] },
      });
      expect(status).toBe(201);
      completed.push(user);
    };
    const flood = Array.from({ length: 100 }, () => create('flood'));
    await settle();
    const other = create('other');
    await settle();
    packet.resolve();
    await Promise.all([other, ...flood]);
    expect(completed.indexOf('other')).toBeLessThanOrEqual(1);
  });
});

describeRecorded('the defaults', () => {
  for (const resource of ['flowschemas', 'prioritylevelconfigurations']) {
    it(`are the ${resource} of kube-apiserver`, () => {
      const { items } = recordedJson(`recorded/golden/${resource}.json`) as { items: Json[] };
      const real = items.map(({ metadata, spec }) => [metadata.name, metadata.annotations, spec]);
      const ours = flowControlObjects
        .filter(({ place }) => place.resource === resource)
        .map(({ metadata, fields }) => [metadata.name, metadata.annotations, fields['spec']]);
      const byName = (a: unknown[], b: unknown[]) => (String(a[0]) < String(b[0]) ? -1 : 1);
      expect(ours.toSorted(byName)).toEqual(real.toSorted(byName));
    });
  }
});

it('a flow schema reports whether its priority level exists', async () => {
  const harness = await Harness.start();
  const group = '/apis/flowcontrol.apiserver.k8s.io/v1';
  const conditions = async () =>
    (await harness.must('GET', `${group}/flowschemas/service-accounts`))['status'].conditions;
  expect(await conditions()).toMatchObject([{ type: 'Dangling', status: 'False', reason: 'Found' }]);
  await harness.must('DELETE', `${group}/prioritylevelconfigurations/workload-low`);
  await harness.platform.clock.advance(100);
  expect(await conditions()).toMatchObject([{ type: 'Dangling', status: 'True', reason: 'NotFound' }]);
  const { metadata } = await harness.must('GET', `${group}/flowschemas/service-accounts`);
  const manager = 'api-priority-and-fairness-config-consumer-v1';
  expect(metadata.managedFields[0]).toMatchObject({ manager, operation: 'Apply', subresource: 'status' });
});
