import type { Plugin } from '../framework.ts';

/** Orders pods by descending priority, and then by time in the queue. */
export const prioritySort: Plugin = {
  name: 'PrioritySort',
  less(a, b) {
    const difference = a.pod.shape.priority - b.pod.shape.priority;
    return difference > 0 || (difference === 0 && a.queuedAtMillis < b.queuedAtMillis);
  },
};
