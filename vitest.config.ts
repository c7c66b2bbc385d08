import { defineConfig } from 'vitest/config';

const root = import.meta.dirname.replace(/[^\w/]/g, '\\$&');

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts'],
    setupFiles: ['test/seed.ts'],
    // One worker for each core. Files that share a worker share the modules it has loaded: to load them
    // again for each file was half of the work. So no module under test may keep state, and no test may change a process-wide one.
    // Processes: a thread that ends closes every descriptor that it once handed to a socket, whoever has that number now.
    pool: 'forks',
    maxWorkers: '100%',
    isolate: false,
    // Node itself loads what is tested. As vitest rewrites a module, each use of an import is a call, which cost simulations a fifth of their time.
    server: { deps: { external: [new RegExp(`^${root}/(src|sim|bench)/`)] } },
    execArgv: ['--import', './test/strip-types.js'],
    // No test dials a host of others. Node reads these authorities at each start, which takes a tenth of a second, of a thousand processes.
    // An exception that a real cluster would contain must fail the test that caused it.
    env: { NODE_EXTRA_CA_CERTS: '', DRYDOCK_FAIL_ON_EXCEPTION: '1' },
    testTimeout: 30_000,
    hookTimeout: 30_000,
  },
});
