import { unresolvable, type Plugin } from '../framework.ts';

/** Keeps a pod out of the active queue until all its scheduling gates are removed. */
export const schedulingGates: Plugin = {
  name: 'SchedulingGates',
  preEnqueue({ shape: { schedulingGates: gates } }) {
    return gates.length === 0
      ? undefined
      : unresolvable(`waiting for scheduling gates: [${gates.join(' ')}]`);
  },
};
