/** The test files that hosts.vm.ts runs inside the guest. They must be cheap, because it may be emulated. */
export const guestTestFiles = ['test/multi-host/cgroups.test.ts', 'test/multi-host/test-hosts.test.ts'];

/** The files that their run loads. The release check adds what these import. */
export const guestTestInputs = [
  ...guestTestFiles,
  'vitest.config.ts',
  'test/ci/setup.ts',
  'test/seed.ts',
  'test/tune-engine.ts',
  'test/wait-timeout.ts',
];
