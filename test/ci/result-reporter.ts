import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { relative } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';

import { findSkipped, isForbidden } from '../skip-reporter.ts';
import { hostLogsOf, readCpuSeconds } from './file-records.ts';
import { root } from './projects.ts';

export interface FileResult {
  readonly file: string;
  readonly state: ReturnType<TestModule['state']>;
  readonly wallSeconds: number;
  readonly cpuSeconds: number | undefined;
  /** The unmet requirements of its skipped tests. */
  readonly leftOut: readonly string[];
}

export function failureOf(file: string): FileResult {
  return { file, state: 'failed', wallSeconds: 0, cpuSeconds: undefined, leftOut: [] };
}

function report(result: FileResult): void {
  const results = process.env['DRYDOCK_TEST_RESULTS'];
  if (results !== undefined) appendFileSync(results, `${JSON.stringify(result)}\n`);
}

/** A vitest reporter that passes each file's result to .ci/run, and keeps the host logs of failed files only. */
export class ResultReporter implements Reporter {
  onTestModuleEnd(module: TestModule): void {
    const { duration, collectDuration } = module.diagnostic();
    const file = module.relativeModuleId;
    const skipped = findSkipped(module);
    report({
      file,
      state: skipped.some(isForbidden) ? 'failed' : module.state(),
      wallSeconds: Math.ceil((duration + collectDuration) / 1000),
      cpuSeconds: readCpuSeconds(file),
      leftOut: [...new Set(skipped.flatMap(({ unmet }) => unmet))],
    });
    if (module.ok()) rmSync(hostLogsOf(file), { recursive: true, force: true });
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly { VITEST_TEST_PATH?: string }[]): void {
    for (const { VITEST_TEST_PATH: path } of errors) if (path) report(failureOf(relative(root, path)));
    for (const { relativeModuleId: file } of modules) {
      if (existsSync(hostLogsOf(file))) console.log(`The logs of the test hosts are in ${hostLogsOf(file)}.`);
    }
  }
}
