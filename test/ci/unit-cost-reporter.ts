import type { Reporter, TestModule } from 'vitest/node';

import { isThorough } from '../thorough.ts';
import { listTestFiles } from './projects.ts';
import {
  readUnitCosts,
  unitBudgetOf,
  updateUnitCosts,
  writeUnitCosts,
  type UnitCosts,
} from './unit-costs.ts';

/** Allows for a slow or busy machine. */
const toleranceFactor = 3;

/**
 * A vitest reporter that names the unit files far above their budget. It never fails a run, because CPU time
 * depends on the machine. With DRYDOCK_MEASURE=1, it records the costs of the unit files that passed.
 */
export class UnitCostReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    // The budgets are for the default number of cases.
    if (isThorough) return;
    const measured = new Map<string, number>(
      modules
        .filter((module) => module.project.name === 'unit' && module.state() === 'passed')
        .map((module) => [module.relativeModuleId, module.meta().cpuSeconds]),
    );
    for (const line of describeExcess(measured)) console.log(line);
    if (process.env['DRYDOCK_MEASURE'] === '1' && measured.size > 0)
      writeUnitCosts(updateUnitCosts(listTestFiles('unit'), readUnitCosts(), measured));
  }
}

export function describeExcess(measured: UnitCosts): string[] {
  return [...measured]
    .filter(([file, cpuSeconds]) => cpuSeconds > toleranceFactor * unitBudgetOf(file))
    .map(
      ([file, cpuSeconds]) =>
        `${file} took ${cpuSeconds.toFixed(0)} CPU seconds, and its budget is ${unitBudgetOf(file)}: make it cheaper, or name it *.slow.test.ts.`,
    );
}
