/** Guesses for how long a container keeps serving after its pod is deleted, other than by sleeping in a hook. */

import { parseDurationMillis } from '../../../src/base/duration.ts';
import { preStopMillisOf } from '../../checks/availability/container-incidents.ts';
import { keyWordsOf } from '../../cluster/containers/container-settings.ts';
import type { ContainerFacts } from '../container-facts.ts';

interface StopDelay {
  readonly millis: number;
  readonly evidence: string;
}

/** A timeout for the shutdown is not a delay, because the server has already closed its listener. */
const delayKey =
  /\b(?:lameduck|accept ?grace ?timeout|(?:shutdown|sigterm|termination) delay|(?:wait|sleep|delay) before shutdown)(?: duration| seconds)?$/;
const timeOption = /(?<![\w.-])([\w.-]+)["']?[=:\s]+["']?(\d[\w.]*)/g;
const waitingHook = /(?<![a-z])(?:wait|drain|sleep(?! 0))/i;
const waitingHookMillis = 10_000;

/** The delay ends within the grace period, so that a guess cannot get the container killed. */
export function guessStopDelay(facts: ContainerFacts): StopDelay | undefined {
  const { workload, container } = facts;
  const leftMillis = 1000 * (workload.spec.terminationGracePeriodSeconds ?? 30) - preStopMillisOf(container);
  const delay = configuredDelay(facts) ?? hookDelay(facts);
  return delay && leftMillis > 0 ? { ...delay, millis: Math.min(delay.millis, leftMillis) } : undefined;
}

function configuredDelay({ settings }: ContainerFacts): StopDelay | undefined {
  for (const { text, source } of settings)
    for (const [, key = '', value = ''] of text.matchAll(timeOption)) {
      if (!delayKey.test(keyWordsOf(key))) continue;
      const millis = parseDurationMillis(value) ?? 1000 * Number(value);
      if (millis > 0) return { millis, evidence: `${source} delays its shutdown` };
    }
  return undefined;
}

function hookDelay({ container }: ContainerFacts): StopDelay | undefined {
  const { exec, httpGet } = container.lifecycle?.preStop ?? {};
  return preStopMillisOf(container) === 0 && waitingHook.test(exec?.command?.join(' ') ?? httpGet?.path ?? '')
    ? { millis: waitingHookMillis, evidence: 'its preStop hook seems to wait' }
    : undefined;
}
