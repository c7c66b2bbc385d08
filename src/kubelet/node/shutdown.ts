import type { Platform } from '../../platform/platform.ts';
import { disruptionCondition, isEvictable } from '../eviction/eviction.ts';
import { defaultShutdownGrace } from '../kubelet-options.ts';
import type { NodeConditionState } from './status.ts';
import type { PodWorkers } from '../pod/workers.ts';

const pollMillis = 100;

const message = 'Pod was terminated in response to imminent node shutdown.';

/** The NotReady condition that stops new pods from being scheduled during shutdown. */
export const shuttingDown: NodeConditionState = {
  type: 'Ready',
  status: 'False',
  reason: 'KubeletNotReady',
  message: 'node is shutting down',
};

/**
 * Terminates all pods gracefully before the machine shuts down, critical pods last. Resolves when their final
 * statuses are written and their CSI volumes can move to another node, or when the grace period expires.
 */
export async function terminateAllPods(
  { clock, logger }: Platform,
  workers: PodWorkers,
  isReleasingVolumes: () => boolean,
  { totalMillis, criticalMillis } = defaultShutdownGrace,
): Promise<void> {
  if (totalMillis === 0) return;
  logger.info('node is shutting down, terminating pods');
  const untilMillis = clock.monotonicMillis() + totalMillis;
  for (const isCritical of [false, true]) {
    const chosen = workers.list().filter(({ pod }) => isEvictable(pod) !== isCritical);
    const remainingMillis = Math.max(criticalMillis, untilMillis - clock.monotonicMillis());
    const limitMillis = isCritical ? remainingMillis : remainingMillis - criticalMillis;
    const failure = { reason: 'Terminated', message, condition: disruptionCondition(message) };
    for (const worker of chosen) worker.fail(failure, limitMillis);
    const endMillis = clock.monotonicMillis() + limitMillis;
    // Drivers are critical pods, so they cannot unmount anything in the second round.
    const isBusy = (): boolean =>
      chosen.some(({ isTerminated }) => !isTerminated) || (!isCritical && isReleasingVolumes());
    while (isBusy() && clock.monotonicMillis() < endMillis) await clock.sleep(pollMillis);
  }
}
