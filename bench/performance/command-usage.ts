import { spawnSync } from 'node:child_process';

export const program = 'dist/program/cli/drydock.js';

/** Makes a process write its resource usage to file descriptor 3 when it exits. */
const usageHook = `data:text/javascript,import { writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
if (isMainThread) process.on('exit', () => writeSync(3, JSON.stringify(process.resourceUsage())));`;

export interface Usage {
  readonly cpuSeconds: number;
  readonly megabytes: number;
}

/** Measures a whole process of Node.js, without its children. It must exit with 0. */
export function measureCommand(words: readonly string[], input = ''): Usage {
  const { status, stdout, stderr, output } = spawnSync(process.execPath, ['--import', usageHook, ...words], {
    input,
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  });
  if (status !== 0) throw new Error(`${words.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(output[3]!) as NodeJS.ResourceUsage;
  return { cpuSeconds: (userCPUTime + systemCPUTime) / 1e6, megabytes: (maxRSS * 1024) / 1e6 };
}
