import { step, type SwarmFault } from '../fault.ts';

/** Faults that mix releases. A cluster with one of these starts on the older release. */
export const releaseFaults: readonly SwarmFault[] = [
  {
    name: 'rolling upgrade',
    generate({ random, servers, atMillis }) {
      let at = atMillis;
      return servers.map((host) => {
        at += random.between(1, 2000);
        return step(at, { upgrade: host });
      });
    },
  },
];
