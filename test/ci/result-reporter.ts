import { appendFileSync, existsSync, rmSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';

import { hostLogsOf, readCpuSeconds } from './file-records.ts';

export interface FileResult {
  readonly file: string;
  readonly state: ReturnType<TestModule['state']>;
  readonly wallSeconds: number;
  readonly cpuSeconds: number | undefined;
}

/** A vitest reporter that passes each file's result to .ci/run, and keeps the host logs of failed files only. */
export class ResultReporter implements Reporter {
  onTestModuleEnd(module: TestModule): void {
    const { duration, collectDuration } = module.diagnostic();
    const file = module.relativeModuleId;
    const result: FileResult = {
      file,
      state: module.state(),
      wallSeconds: Math.ceil((duration + collectDuration) / 1000),
      cpuSeconds: readCpuSeconds(file),
    };
    const results = process.env['DRYDOCK_TEST_RESULTS'];
    if (results !== undefined) appendFileSync(results, `${JSON.stringify(result)}\n`);
    if (module.ok()) rmSync(hostLogsOf(file), { recursive: true, force: true });
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const { relativeModuleId: file } of modules) {
      if (existsSync(hostLogsOf(file))) console.log(`The logs of the test hosts are in ${hostLogsOf(file)}.`);
    }
  }
}
