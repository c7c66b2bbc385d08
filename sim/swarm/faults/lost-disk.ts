import { step, type SwarmFault } from '../fault.ts';
import { restartSteps } from './host.ts';

/**
 * A member restarts with the same flags on an emptied disk. sim/core/fault-atlas.ts decides where that may
 * happen.
 */
export const lostDisk: SwarmFault = {
  name: 'lost disk',
  destroysData: true,
  generate(context) {
    const host = context.random.pick(context.servers);
    return [step(context.atMillis, { wipe: host }), ...restartSteps(context, host)];
  },
};
