import type { SwarmFault } from './fault.ts';
import { clockFaults } from './faults/clock.ts';
import { diskFaults } from './faults/disk.ts';
import { lostDiskFaults } from './faults/lost-disk.ts';
import { networkFaults } from './faults/network.ts';
import { releaseFaults } from './faults/release.ts';
import { hostFaults } from './faults/host.ts';

/**
 * All faults that the swarm can generate. Each has its own random stream, so adding one does not change the
 * others.
 */
export const swarmFaults: readonly SwarmFault[] = [
  ...hostFaults,
  ...networkFaults,
  ...diskFaults,
  ...clockFaults,
  ...releaseFaults,
  ...lostDiskFaults,
];
