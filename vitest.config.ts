import { defineConfig } from 'vitest/config';

import { SkipReporter } from './test/skip-reporter.ts';

const root = import.meta.dirname.replace(/[^\w/]/g, '\\$&');

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts'],
    setupFiles: ['test/seed.ts'],
    reporters: ['default', new SkipReporter()],
    // Workers are processes, not threads: a thread that exits closes every file descriptor that it ever passed
    // to a socket, even if that number has since been reused.
    pool: 'forks',
    maxWorkers: '100%',
    // Files that run in one worker share its loaded modules, because reloading them doubles the run time. So no
    // module under test may keep state, and no test may change process-wide state.
    isolate: false,
    // Node loads the code under test directly. vitest's transform turns each use of an import into a call,
    // which costs simulations a fifth of their time.
    server: { deps: { external: [new RegExp(`^${root}/(src|sim|bench)/`)] } },
    execArgv: ['--import', './test/strip-types.js'],
    env: {
      // Tests that open the runtime directly need pivot_root, which is not on a non-root user's PATH on Debian.
      PATH: `${process.env['PATH']}:/usr/sbin:/sbin`,
      // Loading extra CAs adds 0.1 s to each of about a thousand processes, and no test needs them.
      NODE_EXTRA_CA_CERTS: '',
      // An exception that a real cluster would contain must fail the test that caused it.
      DRYDOCK_FAIL_ON_EXCEPTION: '1',
    },
    testTimeout: 30_000,
    hookTimeout: 30_000,
  },
});
