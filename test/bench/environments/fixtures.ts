import type { Job, Trace } from '../../../bench/scheduling/replay/trace.ts';
import { traceNode, tracePod } from '../../../bench/scheduling/traces/objects.ts';

interface JobSketch extends Partial<Job> {
  readonly submit: number;
  readonly run: number;
  readonly cpus?: number;
  readonly priority?: number;
}

/** Returns a trace on nodes with four cores. Times are in seconds, and pods take a whole node by default. */
export function traceOf(nodeNames: string[], jobs: JobSketch[]): Trace {
  return {
    name: 'test',
    nodes: nodeNames.map((name) => traceNode(name, { milliCpu: 4000, memoryMib: 1024 })),
    jobs: jobs.map(({ submit, run, cpus = 4, priority = 0, ...job }, i) => {
      const pod = tracePod('template', { milliCpu: cpus * 1000, memoryMib: 1 });
      return {
        name: `job-${i}`,
        tenant: 'tenant',
        submitMillis: submit * 1000,
        runMillis: run * 1000,
        podCount: 1,
        pod: { ...pod, spec: { ...pod.spec, priority } },
        ...job,
      };
    }),
  };
}
