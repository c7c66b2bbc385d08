/** The resource limits of this process (getrlimit(2)). Without /proc, they count as unlimited. */

import { readIfPossible } from '../memory-limits.ts';

export const ownLimits = {
  openFilesMax(): number {
    return softLimit('open files');
  },

  /** Returns how much more this process may map. */
  freeAddressSpaceBytes(): number {
    const usedKibibytes = /^VmSize:\s+(\d+)/m.exec(readIfPossible('/proc/self/status'))?.[1] ?? 0;
    return softLimit('address space') - Number(usedKibibytes) * 1024;
  },
};

function softLimit(resource: string): number {
  const limits = readIfPossible('/proc/self/limits');
  return Number(new RegExp(`^Max ${resource} +(\\d+)`, 'm').exec(limits)?.[1] ?? Infinity);
}
