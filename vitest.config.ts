import { rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';

import { defineConfig } from 'vitest/config';

import { cacheDirectory } from './src/host/files/cache-directory.ts';
import { systemDirectories } from './test/ci/projects.ts';
import { ResultReporter } from './test/ci/result-reporter.ts';
import { SlowestFirst } from './test/ci/sequencer.ts';
import { UnitCostReporter } from './test/ci/unit-cost-reporter.ts';
import { SampleReporter } from './test/sample-reporter.ts';
import { SkipReporter } from './test/skip-reporter.ts';
import { sampleNumber } from './test/thorough.ts';

const root = RegExp.escape(import.meta.dirname);

// Servers and agents that tests start on this machine must not leave their records in /etc.
const recordDirectory = join(tmpdir(), `drydock-records-${process.pid}`);
process.once('exit', () => rmSync(recordDirectory, { recursive: true, force: true }));

/** The default limit of a wait for a condition. vitest's 1 s is too short on a busy machine. */
const waitTimeoutMillis = 30_000;

const slow = 'test/**/*.slow.test.ts';
const system = [
  'test/**/*.system.test.ts',
  ...systemDirectories.map((directory) => `${directory}/**/*.test.ts`),
];

export default defineConfig({
  test: {
    projects: [
      // Needs only Node.js. `npm test` runs this project, and `npm run test:system` runs the other two.
      {
        extends: true,
        test: {
          name: 'unit',
          include: ['test/**/*.test.ts'],
          exclude: [...system, slow],
          // With a smaller young generation, short-lived objects get promoted.
          execArgv: ['--max-semi-space-size=64'],
          // Some files wait for timers or processes, so a further worker keeps the cores busy. vitest requires a
          // separate group for a project with its own number of workers.
          maxWorkers: availableParallelism() + 1,
          sequence: { groupOrder: 1 },
          // Lets the API servers of test/apiserver/harness.ts share one bootstrap.
          provide: { reusesBootstrap: true },
        },
      },
      // Long simulations and searches. They have no real deadlines, so the release check gives them only what other
      // tests leave. That is little for as long as test hosts are running.
      {
        extends: true,
        test: { name: 'slow', include: [slow], testTimeout: 3_000_000, hookTimeout: 3_000_000 },
      },
      // Real processes, hosts, browsers, outside programs or reference data.
      { extends: true, test: { name: 'system', include: system, exclude: [slow] } },
    ],
    sequence: { sequencer: SlowestFirst },
    setupFiles: ['test/ci/setup.ts', 'test/seed.ts', 'test/tune-engine.ts', 'test/wait-timeout.ts'],
    reporters: [
      'default',
      new ResultReporter(),
      new UnitCostReporter(),
      new SkipReporter(),
      new SampleReporter(),
    ],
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
    env: {
      // Tests that open the runtime directly need pivot_root, which is not on a non-root user's PATH on Debian.
      PATH: `${process.env['PATH']}:/usr/sbin:/sbin`,
      // Loading extra CAs adds 0.1 s to each of about a thousand processes, and only npm needs them.
      NODE_EXTRA_CA_CERTS: '',
      DRYDOCK_TEST_NPM_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'] ?? '',
      // With Go's default, kubectl and helm spend a quarter of their startup on garbage collection.
      GOGC: '400',
      // Otherwise each new test host would compile the program and save the code again.
      DRYDOCK_TEST_HOST_CACHE: cacheDirectory(),
      // An exception that a real cluster would contain must fail the test that caused it.
      DRYDOCK_FAIL_ON_EXCEPTION: '1',
      DRYDOCK_RECORD_DIR: recordDirectory,
      DRYDOCK_SAMPLE: String(sampleNumber),
    },
    // They only end a test that hangs. In CI, a worker may not have a core to itself.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // test/wait-timeout.ts applies it to `vi.waitFor` and `vi.waitUntil` too.
    expect: { poll: { timeout: waitTimeoutMillis } },
    provide: { waitTimeoutMillis },
  },
});
