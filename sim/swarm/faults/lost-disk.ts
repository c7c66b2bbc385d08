import { step, type SwarmFault } from '../fault.ts';
import { restartSteps } from './host.ts';

/**
 * A member restarts with the same flags on an emptied disk. sim/engine/fault-atlas.ts decides where that may
 * happen.
 */
const lostDisk: SwarmFault = {
  name: 'lost disk',
  destroysData: true,
  generate(context) {
    const host = context.random.pick(context.servers);
    return [step(context.atMillis, { wipe: host }), ...restartSteps(context, host)];
  },
};

/** The emptied member and a lagging one are then the only majority. It must not elect a leader. */
const lostDiskBesideLaggingMember: SwarmFault = {
  name: 'lost disk beside a lagging member',
  destroysData: true,
  generate({ random, servers, atMillis }) {
    const first = random.integer(servers.length);
    const [lagging, emptied, ...others] = [...servers.slice(first), ...servers.slice(0, first)];
    if (others.length === 0) return [];
    const lossMillis = atMillis + random.between(300, 2000);
    return [
      step(atMillis, { crash: lagging }),
      step(lossMillis, { crash: others }),
      step(lossMillis, { wipe: emptied }),
      step(lossMillis + random.between(1, 300), { restart: emptied }),
      step(lossMillis + random.between(1, 1500), { restart: lagging }),
      step(lossMillis + random.between(3000, 5000), { restart: others }),
    ];
  },
};

export const lostDiskFaults: readonly SwarmFault[] = [lostDisk, lostDiskBesideLaggingMember];
