import { step, type SwarmFault } from '../fault.ts';
import { comesBack } from './host.ts';

/** A member restarts with the same flags on an emptied disk. sim/core/fault-atlas.ts decides where that may happen. */
export const lostDisk: SwarmFault = {
  name: 'lost disk',
  destroys: true,
  draw(stage) {
    const host = stage.random.pick(stage.servers);
    return [step(stage.atMillis, { wipe: host }), ...comesBack(stage, host)];
  },
};
