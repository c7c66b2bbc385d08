import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { LatencyHistogram } from '../../../../sim/checks/availability/latency-histogram.ts';
import { shareCpu } from '../../../../sim/cluster/load/cpu-share.ts';
import { CpuBranch, CpuGroup, Processor } from '../../../../sim/cluster/load/processor.ts';
import { planServe } from '../../../../sim/cluster/load/serve.ts';
import { WorkerPool } from '../../../../sim/cluster/load/worker-pool.ts';
import { Agenda } from '../../../../sim/cluster/traffic/agenda.ts';
import { RandomStream } from '../../../../sim/engine/core/random-streams.ts';

/** Calls `start`, and then fires all timers. */
function runModel(start) {
  const world = { now: 0, schedule: () => ({ cancel() {} }) };
  const agenda = new Agenda(world);
  agenda.run(() => start(agenda));
  world.now = 1e12;
  agenda.run(() => undefined);
}

/** Returns the mean time in the system, and the share of rejected requests. */
function measure(serve, perSecond, { limit = Infinity, count = 60_000 } = {}) {
  const totals = { millis: 0, served: 0, rejected: 0 };
  runModel((agenda) => {
    const cpu = new CpuGroup(new Processor(agenda, 64));
    cpu.configure({ limit });
    const pool = new WorkerPool(planServe(serve), cpu, agenda, new RandomStream('1/service'));
    const arrivals = new RandomStream('1/arrivals');
    const arrive = (left) => {
      const sentMillis = agenda.now;
      const request = {
        proceed() {
          totals.millis += agenda.now - sentMillis;
          totals.served++;
          pool.release(request);
        },
      };
      if (!pool.accept(request)) totals.rejected++;
      if (left > 1) agenda.after(arrivals.exponential(1000 / perSecond), () => arrive(left - 1));
    };
    arrive(count);
  });
  expect(totals.served + totals.rejected).toBe(count);
  return { meanMillis: totals.millis / totals.served, loss: totals.rejected / count };
}

/** Solves the birth-death chain of M/M/c/K, and applies Little's law. */
function solve(perSecond, serviceMillis, workers, capacity) {
  const weights = [1];
  for (let n = 1; n <= capacity; n++)
    weights.push((weights[n - 1] * perSecond * serviceMillis) / 1000 / Math.min(n, workers));
  const total = weights.reduce((sum, weight) => sum + weight);
  const inSystem = weights.reduce((sum, weight, n) => sum + n * weight, 0) / total;
  const loss = weights.at(-1) / total;
  return { meanMillis: (1000 * inSystem) / (perSecond * (1 - loss)), loss };
}

const expectNear = (actual, expected) => expect(Math.abs(actual / expected - 1)).toBeLessThan(0.05);

describe('a server agrees with queueing theory', () => {
  const exponential = { cpu: '10ms', distribution: 'exponential' };

  it.each([30, 70])('M/D/1 at %i per second', (perSecond) => {
    const use = perSecond / 100;
    expectNear(measure({ cpu: '10ms', workers: 1 }, perSecond).meanMillis, 10 + (10 * use) / (2 * (1 - use)));
  });

  it.each([
    [1, 50],
    [4, 280],
  ])('M/M/%i at %i per second', (workers, perSecond) => {
    expectNear(
      measure({ ...exponential, workers }, perSecond).meanMillis,
      solve(perSecond, 10, workers, 500).meanMillis,
    );
  });

  it.each([
    [4, 6, 450],
    [3, 0, 200],
  ])('M/M/%i with a queue of %i at %i per second', (workers, queue, perSecond) => {
    const measured = measure({ ...exponential, workers, queue }, perSecond);
    const expected = solve(perSecond, 10, workers, workers + queue);
    expectNear(measured.meanMillis, expected.meanMillis);
    expectNear(measured.loss, expected.loss);
  });

  it('processor sharing under a limit of half a CPU', () => {
    expectNear(measure({ cpu: '10ms' }, 25, { limit: 0.5 }).meanMillis, 20 / (1 - 0.5));
  });
});

describe('sharing CPUs', () => {
  it('gives no claim more than it wants, wastes nothing, and follows the weights', async () => {
    const claim = fc.record({
      weight: fc.integer({ min: 2, max: 4096 }),
      wanted: fc.integer({ min: 1, max: 8 }),
    });
    await fc.assert(
      fc.property(
        fc.array(claim, { minLength: 1, maxLength: 8 }),
        fc.integer({ min: 1, max: 16 }),
        (claims, cpus) => {
          const shares = shareCpu(cpus, claims);
          const wanted = claims.reduce((sum, one) => sum + one.wanted, 0);
          expect(shares.reduce((sum, share) => sum + share)).toBeCloseTo(Math.min(cpus, wanted), 9);
          const highest = Math.max(...claims.map(({ weight }, i) => shares[i] / weight));
          for (const [i, { weight, wanted: own }] of claims.entries())
            expect(shares[i]).toBeCloseTo(Math.min(own, weight * highest), 9);
        },
      ),
      { seed: 1 },
    );
  });

  it('divides the CPUs at each level of the cgroups, within their limits', () => {
    const speeds = [];
    runModel((agenda) => {
      const processor = new Processor(agenda, 2);
      const [pod, otherPod] = [new CpuBranch(processor), new CpuBranch(processor)];
      const groups = [pod, pod, otherPod].map((parent) => new CpuGroup(processor, parent));
      const after = (change) => {
        change();
        speeds.push(groups.map(({ speed }) => Number(speed.toFixed(3))));
      };
      pod.configure(3);
      after(() => groups.map((group, i) => group.configure({ weight: [1, 2, 100][i], background: 2 })));
      after(() => groups[1].stop());
      after(() => pod.configure(3, 0.5));
      after(() => groups[2].stop());
      after(() => pod.configure(3));
    });
    expect(speeds).toEqual([
      [0.25, 0.5, 0.25],
      [0.75, 1, 0.25],
      [0.25, 1, 0.75],
      [0.25, 1, 1],
      [1, 1, 1],
    ]);
  });

  it('speeds a job up when its neighbour stops', () => {
    let endMillis;
    runModel((agenda) => {
      const processor = new Processor(agenda, 1);
      const [own, neighbour] = [new CpuGroup(processor), new CpuGroup(processor)];
      neighbour.configure({ weight: 3, background: 2 });
      own.work(10, () => (endMillis = agenda.now));
      agenda.after(20, () => neighbour.stop());
    });
    expect(endMillis).toBeCloseTo(25, 9);
  });
});

it('a histogram returns each rank within 1%', () => {
  const histogram = new LatencyHistogram();
  for (let rank = 1; rank <= 1000; rank++) histogram.add(rank ** 2 / 10);
  for (const rank of [1, 2, 500, 1000])
    expect(histogram.millisAt(rank) / (rank ** 2 / 10)).toBeCloseTo(0.995, 1.9);
  expect(histogram.millisAt(1001)).toBeUndefined();
});
