// Gives CPU and memory to the jobs that gain from them, after Synergy-Tune (Mohan et al., OSDI 2022). A job's requests
// stand for its GPU-proportional share, and no job runs slower than it would with them. Unlike the paper, it decides
// at each event instead of in rounds, and keeps running jobs on their nodes. It needs a replay with --speed-model.
import type { GivenRequests, JobInfo, Pass, QueuePolicy } from 'drydock/scheduling';

/** The multiples of a job's requests that are profiled, in ascending order. */
export const parameters = { multiples: [0.25, 0.5, 1, 1.5, 2, 3, 4] };

type Demand = Required<GivenRequests>;

export const policy = ({ multiples }: typeof parameters): QueuePolicy => ({
  preemption: { progress: 'keep' },
  schedule(pass) {
    const running = [...pass.running];
    const fairShare = (job: JobInfo) => demandOf(pass, job, multiples, 1);
    for (const job of pass.pending) {
      if (job.size.gpus > pass.free.gpus) break;
      const start = () => startWith(pass, job, fairShare(job));
      const startByShrinking = () => running.some((other) => give(pass, other, fairShare(other)) && start());
      if (!start() && !pass.trial(startByShrinking)) break;
      running.push(job);
    }
    // Only the net effect of a pass counts, so a job that gets back what it had is not interrupted.
    for (const job of running)
      for (const limit of multiples.toReversed())
        if (limit < 1 || give(pass, job, demandOf(pass, job, multiples, limit))) break;
  },
});

/** Returns the least CPU and memory with which the job is as fast as with `limit` times its requests. */
function demandOf(pass: Pass, job: JobInfo, multiples: readonly number[], limit: number): Demand {
  if (job.podSets.length > 1) return job.requests;
  const least = (resource: keyof Demand): number => {
    const amountAt = (multiple: number) => Math.ceil(multiple * job.requests[resource]);
    const speedAt = (multiple: number) =>
      pass.speed(job, [{ podCount: job.podCount, requests: { [resource]: amountAt(multiple) } }]);
    const best = Math.max(speedAt(1), speedAt(limit));
    return amountAt(multiples.find((multiple) => speedAt(multiple) >= best) ?? 1);
  };
  return { milliCpu: least('milliCpu'), memoryBytes: least('memoryBytes') };
}

function give(pass: Pass, job: JobInfo, requests: Demand): boolean {
  const { milliCpu, memoryBytes } = job.placement[0]!.requests ?? job.requests;
  if (milliCpu === requests.milliCpu && memoryBytes === requests.memoryBytes) return true;
  const placement = job.placement.map((part) => ({ ...part, requests }));
  return pass.resize(job, placement);
}

/** `findPlacement` looks for room for the job's own requests, so a pod that needs less also tries each node. */
function startWith(pass: Pass, job: JobInfo, requests: Demand): boolean {
  const placement = pass.findPlacement(job)?.map((part) => ({ ...part, requests }));
  if (placement !== undefined) return pass.start(job, placement);
  return pass.nodes.some(({ name }) => pass.start(job, [{ node: name, podCount: job.podCount, requests }]));
}
