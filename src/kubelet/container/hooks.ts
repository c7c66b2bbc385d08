import type { LifecycleHandler } from '../../api/types/pod.ts';
import type { Platform } from '../../platform/platform.ts';
import { containFailure } from '../failures.ts';
import { runHttpGet } from './probe.ts';
import type { ProbedContainer } from './probe.ts';

/** Runs a postStart or preStop hook. Returns the failure message, or undefined on success. `signal` ends a sleep. */
export async function runHook(
  platform: Platform,
  handler: LifecycleHandler,
  target: ProbedContainer,
  timeoutMillis: number,
  signal?: AbortSignal,
): Promise<string | undefined> {
  try {
    return await runHandler(platform, handler, target, timeoutMillis, signal);
  } catch (error) {
    // The hook counts as failed, so that the container can still be stopped.
    return containFailure(platform, 'pod-sync', error, { container: target.container.name });
  }
}

async function runHandler(
  platform: Platform,
  { exec, httpGet, sleep }: LifecycleHandler,
  target: ProbedContainer,
  timeoutMillis: number,
  signal?: AbortSignal,
): Promise<string | undefined> {
  if (sleep !== undefined) {
    await platform.clock.sleep(Math.min(sleep.seconds * 1000, timeoutMillis), signal);
    return undefined;
  }
  if (httpGet !== undefined) {
    // Any response counts as success, because the container has received the request.
    const result = await runHttpGet(platform, httpGet, target, timeoutMillis);
    return result === undefined ? `container has no port named ${httpGet.port}` : undefined;
  }
  const [program, ...args] = exec?.command ?? [];
  if (program === undefined) return 'unsupported lifecycle handler: expected exec, httpGet or sleep';
  const { exitCode, output } = await target.run([program, ...args], timeoutMillis);
  if (exitCode === 0) return undefined;
  const outcome = exitCode === undefined ? 'timed out' : `exited with ${exitCode}`;
  return `command '${[program, ...args].join(' ')}' ${outcome}: ${output}`.trimEnd();
}
