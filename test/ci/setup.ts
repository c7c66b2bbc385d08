/** Runs in the worker before each test file. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import module from 'node:module';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';

import { cgroupOf, hostLogsOf, readOwnCpuSeconds } from './file-records.ts';
import { root } from './projects.ts';

// Without the cache, each worker spends several seconds on stripping the types of all sources.
module.enableCompileCache(join(root, 'node_modules/.cache/compiled'));

const file = relative(root, expect.getState().testPath!);

rmSync(hostLogsOf(file), { recursive: true, force: true });
process.env['DRYDOCK_TEST_HOST_LOGS'] = hostLogsOf(file);

const cgroup = cgroupOf(file);
if (cgroup !== undefined) {
  mkdirSync(cgroup, { recursive: true });
  writeFileSync(join(cgroup, 'cgroup.procs'), String(process.pid));
}

// Imports do not count, because the first file of a worker loads the modules for the later ones.
let cpuSecondsBefore = 0;
beforeAll(() => {
  cpuSecondsBefore = readOwnCpuSeconds();
});
// oxlint-disable-next-line no-empty-pattern -- vitest reads the names of fixtures from this pattern.
afterAll(({}, { meta }) => {
  meta.cpuSeconds = readOwnCpuSeconds() - cpuSecondsBefore;
});

// Node.js saves its compile cache when it exits, but vitest kills its workers.
afterAll(() => module.flushCompileCache());
