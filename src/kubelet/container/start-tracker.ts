import { allContainers } from '../../api/pods/all-containers.ts';
import type { Pod } from '../../api/types/core.ts';
import { must } from '../../base/assert.ts';
import type { Clock } from '../../platform/clock.ts';
import { latestAttempts, wantsRestart } from '../pod/actions.ts';
import type { Waiting } from '../pod/status.ts';
import { RestartBackoff } from './restart-backoff.ts';
import type { BackoffLimits } from './restart-backoff.ts';
import type { RuntimeContainer } from '../runtime/runtime.ts';

/** Why a container is not started now; under a name that no container has, the whole pod. */
interface Hold extends Waiting {
  readonly untilMillis: number;
}

/** Under these names the whole pod waits: for its sandbox, and for its volumes. */
export const sandboxHold = '';
export const volumesHold = '/volumes';
const wholePod = [sandboxHold, volumesHold];

/** When each container of a pod may start, and why not now. */
export class ContainerStarts {
  readonly #clock: Clock;
  readonly #backoff: RestartBackoff;
  readonly #holds = new Map<string, Hold>();
  /** Monotonic time at which the end of a container was seen, by id. */
  readonly #ends = new Map<string, number>();
  readonly #announced = new Set<string>();

  constructor(clock: Clock, limits: BackoffLimits) {
    this.#clock = clock;
    this.#backoff = new RestartBackoff(limits);
  }

  /** True when it is news: there was none of that name, or it was over. */
  hold(name: string, reason: string, message: string, delayMillis: number): boolean {
    const nowMillis = this.#clock.monotonicMillis();
    const isNews = (this.#holds.get(name)?.untilMillis ?? 0) <= nowMillis;
    if (isNews) this.#holds.set(name, { reason, message, untilMillis: nowMillis + delayMillis });
    return isNews;
  }

  release(name: string): void {
    this.#holds.delete(name);
  }

  /** Notes which have ended. */
  observe(containers: readonly RuntimeContainer[]): void {
    const nowMillis = this.#clock.monotonicMillis();
    for (const { id, state } of containers) {
      if (state === 'Exited' && !this.#ends.has(id)) this.#ends.set(id, nowMillis);
    }
  }

  startableAtMillis(name: string, containers: readonly RuntimeContainer[]): number {
    const holdsMillis = [name, ...wholePod].map((each) => this.#holds.get(each)?.untilMillis ?? 0);
    const current = latestAttempts(containers).get(name);
    return Math.max(...holdsMillis, current?.state === 'Exited' ? this.#restartAt(current).atMillis : 0);
  }

  /** `before` was started anew. */
  restarted(before: RuntimeContainer): void {
    const endedAtMillis = must(this.#ends.get(before.id), 'the end of an ended container was noted');
    this.#backoff.restarted(before.name, endedAtMillis, this.#clock.monotonicMillis());
  }

  forget(containerId: string): void {
    this.#ends.delete(containerId);
    this.#announced.delete(containerId);
  }

  /** Why containers do not run although they should, by name. */
  waiting(pod: Pod, containers: readonly RuntimeContainer[]): Map<string, Waiting> {
    const latest = latestAttempts(containers);
    const { name: podName, namespace, uid } = pod.metadata;
    const waiting = new Map<string, Waiting>();
    for (const { name } of allContainers(pod.spec)) {
      const hold = this.#holds.get(name);
      const current = latest.get(name);
      if (hold !== undefined) {
        waiting.set(name, { reason: hold.reason, message: hold.message });
      } else if (current !== undefined && this.#isBackingOff(pod, current)) {
        const seconds = this.#restartAt(current).delayMillis / 1000;
        const message = `back-off ${seconds}s restarting failed container=${name} pod=${podName}_${namespace}(${uid})`;
        waiting.set(name, { reason: 'CrashLoopBackOff', message });
      }
    }
    return waiting;
  }

  /** Names of containers that began to wait since the last call. */
  newBackoffs(pod: Pod, containers: readonly RuntimeContainer[]): readonly string[] {
    const names: string[] = [];
    for (const container of latestAttempts(containers).values()) {
      if (this.#announced.has(container.id) || !this.#isBackingOff(pod, container)) continue;
      this.#announced.add(container.id);
      names.push(container.name);
    }
    return names;
  }

  #isBackingOff(pod: Pod, container: RuntimeContainer): boolean {
    const { state, name, exitCode = 0 } = container;
    if (state !== 'Exited' || !wantsRestart(pod, name, exitCode)) return false;
    return this.#restartAt(container).atMillis > this.#clock.monotonicMillis();
  }

  #restartAt(container: RuntimeContainer): { readonly atMillis: number; readonly delayMillis: number } {
    const endedAtMillis = must(this.#ends.get(container.id), 'the end of an ended container was noted');
    return this.#backoff.readyAt(container.name, endedAtMillis);
  }
}
