import type { Observation } from '../../../cluster/observations.ts';

/** The delays of a controller's work queue. */
const baseMillis = 5;
export const retryMillisMax = 60_000;
/** Kubernetes' Job and EndpointSlice controllers start with a longer delay, so a guest with their account may too. */
const slowQueues = { users: /:(job|endpointslice|endpointslicemirroring)-controller$/, baseMillis: 1000 };
/** One key can fail on several paths, so it may have failed this much more often than any of them. */
const unseenFailures = 3;
/** The longest delay with which a kubelet or the scheduler repeats a request. */
const fixedRetryMillis = 10_000;

/**
 * Derives from the failed requests of components until when their retries may be pending. The number of failures
 * decides, not their duration, because each event for a failing key causes an attempt that doubles its delay.
 */
export class RetryBackoffs {
  /** By user, method and path. */
  readonly #failures = new Map<string, number>();
  #controllersDueMillis = 0;
  #othersDueMillis = 0;

  dueMillis(of: 'all' | 'kubelets and scheduler'): number {
    return Math.max(this.#othersDueMillis, of === 'all' ? this.#controllersDueMillis : 0);
  }

  observe({
    user,
    guest,
    method,
    path,
    status = 500,
    atMillis,
  }: Observation & { type: 'request-ended' }): void {
    if (!user.startsWith('system:')) return;
    const key = `${user} ${method} ${path}`;
    if (status < 400 || (status === 404 && method !== 'POST')) {
      // Several keys create objects on one path, so a success there does not end the failures of the others.
      if (method !== 'POST') this.#failures.delete(key);
    } else if (user.startsWith('system:node:') || user === 'system:kube-scheduler') {
      this.#othersDueMillis = atMillis + fixedRetryMillis;
    } else {
      const earlier = this.#failures.get(key) ?? 0;
      this.#failures.set(key, earlier + 1);
      const firstMillis =
        guest !== undefined && slowQueues.users.test(user) ? slowQueues.baseMillis : baseMillis;
      const delayMillis = Math.min(retryMillisMax, firstMillis * 2 ** (earlier + unseenFailures));
      this.#controllersDueMillis = Math.max(this.#controllersDueMillis, atMillis + delayMillis);
    }
  }
}
