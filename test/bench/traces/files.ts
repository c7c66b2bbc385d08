import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

import type { Job } from '../../../bench/scheduling/replay/trace.ts';
import { readTraceSource, type TraceSource } from '../../../bench/scheduling/traces/registry.ts';

/** Writes files into a new directory, and returns its path. */
export function writeFiles(files: Record<string, string | Uint8Array>): string {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-traces-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  return directory;
}

export function writeFile(content: string | Uint8Array): string {
  return join(writeFiles({ trace: content }), 'trace');
}

/** Reads `content` as the trace `text`, in which `FILE` stands for its path. */
export function read(text: string, content: string | Uint8Array, source: Partial<TraceSource> = {}) {
  const path = writeFile(content);
  const warnings: string[] = [];
  const trace = readTraceSource(
    { cluster: '2x8c32g2gpu', ...source, text: text.replace('FILE', path) },
    1,
    (line) => warnings.push(line.replace(`${path}: `, '')),
  );
  return { trace, jobs: trace.jobs.map(summary), warnings };
}

/** Flattens a job, with times in seconds. */
export function summary({ name, tenant, submitMillis, runMillis, podCount, pod, ...rest }: Job) {
  const { cpu, memory, 'nvidia.com/gpu': gpus } = pod.spec.containers[0].resources.requests;
  return {
    name,
    tenant,
    at: submitMillis / 1000,
    run: runMillis / 1000,
    pods: podCount,
    cpu,
    memory,
    gpus,
    priority: pod.spec.priority,
    estimate: rest.estimateMillis && rest.estimateMillis / 1000,
    leaves: rest.leavesAtMillis && rest.leavesAtMillis / 1000,
    labels: rest.labels,
  };
}

export const secondsAt = (time: string): number => Date.parse(time) / 1000;
