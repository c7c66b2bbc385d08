/**
 * Measures CPU time and memory at rest and under the requests of each client.
 *
 * It reads each container's process tree. Without cgroups, the kubelet's statistics miss the processes that leave their
 * group, such as PostgreSQL's backends.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { isPodActive } from '../../../src/api/pods/state.ts';
import { pods } from '../../../src/client/resources.ts';
import type { ServiceTarget } from '../../checks/availability/service-workload.ts';
import { findFirstProcesses } from '../faults/container-processes.ts';
import { runOn } from '../faults/fault-host.ts';
import type { Application } from './application.ts';

/** The use of one container of a workload, summed over its pods. */
interface Sample {
  readonly cpuMillis: number;
  /** The largest of its pods. */
  readonly memoryBytes: number;
  readonly pods: number;
}

export interface ResourceUse {
  readonly memoryBytes: number;
  /** The CPUs that one pod uses without requests. */
  readonly idleCpus: number;
  /** The further CPU time for each request of a client. */
  readonly requestMillis: ReadonlyMap<ServiceTarget, number>;
}

const [warmUpMillis, phaseMillis] = [1000, 3000];
/** Linux reports CPU time in these units. */
const tickMillis = 10;

/** Prints the `stat` and the proportional memory of a process and of its descendants, any of which may exit meanwhile. */
const treeScript = `while [ $# -gt 0 ]; do
  pid=$1; shift
  grep -hs -e '^Pss:' -e "^$pid (" /proc/$pid/stat /proc/$pid/smaps_rollup || :
  set -- "$@" $(cat /proc/$pid/task/*/children 2>/dev/null || :)
done`;

export function containerKey(id: string, container: string): string {
  return `${id} ${container}`;
}

/** Returns the use by `containerKey`. */
export async function measureResources(application: Application): Promise<ReadonlyMap<string, ResourceUse>> {
  const observe = async (work: () => Promise<number>) => {
    const [before, startMillis] = [await readSamples(application), performance.now()];
    const requests = await work();
    const after = await readSamples(application);
    const cpuMillisOf = (key: string): number =>
      (after.get(key)?.cpuMillis ?? 0) - (before.get(key)?.cpuMillis ?? 0);
    return { after, requests, cpuMillisOf, millis: performance.now() - startMillis };
  };
  const loaded = new Map<ServiceTarget, Awaited<ReturnType<typeof observe>>>();
  for (const client of application.clients) {
    await sendFor(warmUpMillis, application, client);
    loaded.set(client, await observe(() => sendFor(phaseMillis, application, client)));
  }
  const idle = await observe(() => sleep(phaseMillis, 0));
  return new Map(
    [...idle.after].map(([key, { pods: count }]) => {
      const idleCpus = Math.max(0, idle.cpuMillisOf(key) / idle.millis);
      const costs = [...loaded].map(
        ([client, { cpuMillisOf, millis, requests }]) =>
          [client, Math.max(0, cpuMillisOf(key) - idleCpus * millis) / requests] as const,
      );
      const memoryBytes = Math.max(
        ...[idle, ...loaded.values()].map(({ after }) => after.get(key)?.memoryBytes ?? 0),
      );
      return [key, { memoryBytes, idleCpus: idleCpus / count, requestMillis: new Map(costs) }];
    }),
  );
}

/** Sends one request after another, and returns their number. */
async function sendFor(millis: number, application: Application, client: ServiceTarget): Promise<number> {
  const until = performance.now() + millis;
  let count = 0;
  for (; count === 0 || performance.now() < until; count++) await application.request(client);
  return count;
}

async function readSamples(application: Application): Promise<ReadonlyMap<string, Sample>> {
  const { live, state } = application;
  const samples = new Map<string, Sample>();
  const placed = state.list(pods).filter((pod) => isPodActive(pod) && pod.spec.nodeName !== undefined);
  for (const pod of placed)
    for (const [name, pid] of await findFirstProcesses(live, pod.spec.nodeName!, pod.metadata.uid)) {
      const text = await runOn(application.nodeOf(pod), 'read the use of a container', treeScript, {
        args: [String(pid)],
      });
      const { cpuMillis, memoryBytes } = parseTree(text ?? '');
      const key = containerKey(application.idOf(pod), name);
      const sum = samples.get(key) ?? { cpuMillis: 0, memoryBytes: 0, pods: 0 };
      samples.set(key, {
        cpuMillis: sum.cpuMillis + cpuMillis,
        memoryBytes: Math.max(sum.memoryBytes, memoryBytes),
        pods: sum.pods + 1,
      });
    }
  return samples;
}

/** Sums the output of `treeScript`. A process has the CPU time of the children that it has reaped. */
function parseTree(text: string): Omit<Sample, 'pods'> {
  let [ticks, kibibytes] = [0, 0];
  for (const line of text.split('\n')) {
    if (line.startsWith('Pss:')) kibibytes += Number.parseInt(line.slice('Pss:'.length), 10);
    // These are the fields 14 to 17 of proc_pid_stat(5).
    else
      for (const field of line
        .slice(line.lastIndexOf(')') + 2)
        .split(' ')
        .slice(11, 15))
        ticks += Number(field);
  }
  return { cpuMillis: ticks * tickMillis, memoryBytes: 1024 * kibibytes };
}
