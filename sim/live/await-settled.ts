import { setTimeout as sleep } from 'node:timers/promises';

import { whyUnsettled } from '../checks/operations/settled.ts';
import { ScenarioError } from '../cluster/input/scenario-error.ts';
import { podProblems } from '../cluster/pod-problems.ts';
import type { LiveAccess } from './live-access.ts';

const settleMillisMax = 180_000;
const pollMillis = 20;

/** Waits until the application has settled. @throws ScenarioError */
export async function awaitSettled({ bus: { state } }: LiveAccess, isOver: () => boolean): Promise<void> {
  const until = performance.now() + settleMillisMax;
  await sleep(500);
  for (let unmet; (unmet = whyUnsettled(state)) !== undefined && !isOver(); await sleep(pollMillis)) {
    if (performance.now() < until) continue;
    const reasons = podProblems(state).map(({ object, reason }) => `\n${object}: ${reason}`);
    throw new ScenarioError(`the application did not settle: ${unmet.message}${reasons.join('')}`);
  }
}
