import type { Plugin } from '../framework.ts';

/** Orders pods by descending priority, and then by time in the queue. */
export const prioritySort: Plugin = {
  name: 'PrioritySort',
  less(a, b) {
    const more = a.pod.shape.priority - b.pod.shape.priority;
    return more > 0 || (more === 0 && a.queuedAtMillis < b.queuedAtMillis);
  },
};
