import { wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import type { Job, Trace } from '../replay/trace.ts';
import { RandomStream } from '../statistics/random-stream.ts';
import { traceNode, tracePod } from '../traces/objects.ts';

/** Most rules about placement read the label `app`. */
export const sampleLabels = Array.from({ length: 5 }, (_, i) => ({ app: `app-${i}` }));

const nodeCount = 4;
const jobCount = 120;
const meanRunMillis = 300_000;
const meanInterarrivalMillis = 20_000;

/**
 * Generates a small overloaded cluster with GPUs, gangs, tenants, priorities and inexact estimates, so that every hook
 * of a policy is called. Every job fits the empty cluster.
 */
export function busyTrace(seed: number): Trace {
  const random = new RandomStream(`policy check ${seed}`);
  const nodes = Array.from({ length: nodeCount }, (_, i) =>
    traceNode(
      `node-${i}`,
      { milliCpu: 16_000, memoryMib: 65_536, gpus: { count: 4, model: 'V100' } },
      { 'drydock.dev/rack': `rack-${i % 2}` },
    ),
  );
  let submitMillis = 0;
  const jobs = Array.from({ length: jobCount }, (_, i): Job => {
    submitMillis += Math.round(random.exponential(meanInterarrivalMillis));
    const runMillis = 1000 + Math.round(random.exponential(meanRunMillis));
    const gpuCount = random.integer(3);
    const pod = tracePod(`job-${i}`, {
      milliCpu: 1000 * 2 ** random.integer(4),
      memoryMib: 1024 * 2 ** random.integer(5),
      gpu: gpuCount === 0 ? undefined : { count: gpuCount, milli: wholeGpuMilli, models: [] },
    });
    return {
      name: `job-${i}`,
      tenant: `tenant-${random.integer(3)}`,
      labels: sampleLabels[i % sampleLabels.length]!,
      submitMillis,
      podCount: random.chance(0.2) ? 2 + random.integer(3) : 1,
      pod: { ...pod, spec: { ...pod.spec, priority: random.chance(0.1) ? 100 : 0 } },
      runMillis,
      estimateMillis: Math.round((runMillis * (1 + random.integer(6))) / 2),
    };
  });
  return { name: 'policy check', nodes, jobs };
}
