/**
 * Divides the tests between the two vitest processes that test/run.js starts together.
 *
 * Tests of real processes spend much of their time waiting, so one worker per core leaves the cores partly
 * idle. With more workers, too many clusters would run at once and miss their deadlines. Instead, one additional
 * worker runs the tests that only compute: `--mode compute` selects those, and any other mode selects the rest.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';

import config from './vitest.config.ts';

/** Prefixes of the paths below test/ whose tests use simulated time, or no time at all. */
const compute = [
  'api/',
  'apiserver/',
  'bench/',
  'controllers/',
  'e2e/sim-test.test.ts',
  'e2e/sim-tools.test.ts',
  'e2e/sim.test.ts',
  'etcd/',
  'mvcc/',
  'package/api.test.ts',
  'package/commands.test.ts',
  'raft/',
  'scheduler/',
  'sim/',
  'upgrade/json-output.test.ts',
  'upgrade/user-files.test.ts',
];

/** Exceptions to `compute`, which run servers in real time. */
const realTime = [
  'etcd/client/grpc-client.test.ts',
  'etcd/differential/',
  'etcd/storage/real-disk.test.ts',
  'mvcc/hash-kv.test.ts',
  'sim/live/',
];

/** Slow files that would take CI past its time limit. `npm run test:thorough` runs them. */
const thoroughFiles = JSON.parse(
  readFileSync(new URL('test/thorough-files.json', import.meta.url), 'utf8'),
) as string[];

const computeFiles = readdirSync(new URL('test', import.meta.url), { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.test.ts'))
  .filter((path) => compute.some((prefix) => path.startsWith(prefix)))
  .filter((path) => !realTime.some((prefix) => path.startsWith(prefix)))
  .map((path) => `test/${path}`);

export default defineConfig(({ mode }) => ({
  test:
    mode === 'compute'
      ? {
          ...config.test,
          include: computeFiles,
          exclude: thoroughFiles,
          maxWorkers: 1,
          // The workers of the other process use the port ranges from 1 upwards.
          env: { ...config.test?.env, DRYDOCK_TEST_PORT_RANGE: '0' },
          // This worker has no core of its own.
          testTimeout: 120_000,
        }
      : { ...config.test, exclude: [...computeFiles, ...thoroughFiles] },
}));
