/** The tests on a virtual machine. They are too slow for .ci/run, so only .ci/release-check runs them. */
import { defineConfig } from 'vitest/config';

// The deadlines of the steps are in the guest, whose clock counts instructions. This one ends a hung guest.
const hangMillis = 3_600_000;

export default defineConfig({
  test: {
    include: ['test/vm/*.vm.ts'],
    reporters: ['verbose'],
    // Each test continues on the host that the previous one left.
    bail: 1,
    fileParallelism: false,
    testTimeout: hangMillis,
    hookTimeout: hangMillis,
  },
});
