import { allContainers } from '../../api/pods/all-containers.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Platform } from '../../platform/platform.ts';
import { runHook } from './hooks.ts';
import { probedContainerOf } from './probed-container.ts';
import { containFailure } from '../failures.ts';
import type { PodAction } from '../pod/actions.ts';
import type { PodEvents } from '../pod/events.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** The minimum time between SIGTERM and SIGKILL, however long the preStop hook took. */
const graceMillisMin = 2_000;

interface Stopping {
  graceMillis: number;
  /** When to send SIGKILL, on the monotonic clock. */
  killAtMillis: number;
  /** Ends the wait for the preStop hook. */
  timer?: Timer;
  reschedule: () => void;
}

/** How long a failed stop is reported beyond the grace period, because the container may exit without another. */
const reportedMillis = 150_000;

/** Stops the containers of one pod: runs the preStop hook, then sends SIGTERM, then SIGKILL. */
export class ContainerStopper {
  readonly #platform: Platform;
  readonly #runtime: Runtime;
  readonly #events: PodEvents;
  readonly #retryLater: () => void;
  readonly #stopping = new Map<string, Stopping>();
  /**
   * The grace period applies to the whole pod, so sidecars get only the time that the other containers leave.
   */
  #podEndsAtMillis = Infinity;

  /** `retryLater` requests another sync of the pod, because a stop that fails causes no runtime event. */
  constructor(platform: Platform, runtime: Runtime, events: PodEvents, retryLater: () => void) {
    this.#retryLater = retryLater;
    this.#platform = platform;
    this.#runtime = runtime;
    this.#events = events;
  }

  /** Starts stopping a container and returns immediately. A later call may shorten the grace period. */
  stop(pod: Pod, podIP: string, action: Extract<PodAction, { type: 'stopContainer' }>): void {
    const { id, name, graceMillis, reason } = action;
    let killAtMillis = this.#platform.clock.monotonicMillis() + graceMillis;
    if (reason === 'terminating')
      killAtMillis = this.#podEndsAtMillis = Math.min(this.#podEndsAtMillis, killAtMillis);
    const existing = this.#stopping.get(id);
    if (existing !== undefined) {
      if (existing.graceMillis <= graceMillis) return;
      existing.graceMillis = graceMillis;
      existing.killAtMillis = killAtMillis;
      existing.reschedule();
      return;
    }
    const message = {
      terminating: `Stopping container ${name}`,
      unhealthy: `Container ${name} failed liveness probe, will be restarted`,
      outdated: `Container ${name} definition changed, will be restarted`,
      failedHook: 'FailedPostStartHook',
      resumed: `Stopping container ${name}`,
      restartingAll: `Stopping container ${name} to restart all containers`,
    }[reason];
    this.#events.record('Normal', 'Killing', message);
    const stopping: Stopping = { graceMillis, killAtMillis, reschedule: () => {} };
    this.#stopping.set(id, stopping);
    void this.#stop(pod, podIP, action, stopping);
  }

  forget(containerId: string): void {
    this.#stopping.delete(containerId);
  }

  async #stop(
    pod: Pod,
    podIP: string,
    { id, name, reason }: Extract<PodAction, { type: 'stopContainer' }>,
    stopping: Stopping,
  ): Promise<void> {
    const { clock, logger } = this.#platform;
    const object = `${pod.metadata.namespace ?? ''}/${pod.metadata.name}`;
    try {
      const container = allContainers(pod.spec).find((each) => each.name === name);
      const hook = reason === 'restartingAll' ? undefined : container?.lifecycle?.preStop;
      if (container !== undefined && hook !== undefined) {
        const target = probedContainerOf(this.#platform, this.#runtime, { id, container, podIP });
        const ended = new AbortController();
        const problem = await Promise.race([
          runHook(this.#platform, hook, target, stopping.graceMillis, ended.signal),
          this.#untilKill(stopping),
        ]);
        ended.abort();
        stopping.timer?.cancel();
        if (problem !== undefined)
          this.#events.record('Warning', 'FailedPreStopHook', `PreStopHook failed: ${problem}`);
      }
      const remainingMillis = (): number => {
        const minimumMillis =
          hook === undefined ? Math.min(graceMillisMin, stopping.graceMillis) : graceMillisMin;
        return Math.max(minimumMillis, stopping.killAtMillis - clock.monotonicMillis());
      };
      stopping.reschedule = () => void this.#signal(id, stopping, remainingMillis());
      await this.#runtime.stopContainer(id, remainingMillis());
      this.#platform.lastingErrors?.clear('container stop', object);
    } catch (error) {
      const problem = containFailure(this.#platform, 'pod-sync', error, { container: name });
      this.#platform.lastingErrors?.publish({
        component: 'container stop',
        object,
        cause: `${name}: ${problem}`,
        lifetimeMillis: stopping.graceMillis + reportedMillis,
      });
      logger.warn('failed to stop container, retrying', { container: name, problem });
      this.#stopping.delete(id);
      this.#retryLater();
    }
  }

  async #signal(id: string, stopping: Stopping, graceMillis: number): Promise<void> {
    try {
      await this.#runtime.stopContainer(id, graceMillis);
    } catch (error) {
      const problem = containFailure(this.#platform, 'pod-sync', error, { containerId: id });
      this.#platform.logger.warn('failed to shorten container grace period, retrying', { problem });
      // The next sync then shortens it again.
      stopping.graceMillis = Infinity;
      this.#retryLater();
    }
  }

  /** Resolves when the grace period expires, even if it is shortened in the meantime. */
  #untilKill(stopping: Stopping): Promise<string> {
    const { clock } = this.#platform;
    return new Promise((resolve) => {
      stopping.reschedule = () => {
        stopping.timer?.cancel();
        const remainingMillis = Math.max(0, stopping.killAtMillis - clock.monotonicMillis());
        stopping.timer = clock.setTimer(remainingMillis, () => resolve('the hook exceeded the grace period'));
      };
      stopping.reschedule();
    });
  }
}
