import type { Reporter } from 'vitest/node';

import { isThorough, sampleNumber } from './thorough.ts';

/** A vitest reporter that ends a run with how to repeat its sample. */
export class SampleReporter implements Reporter {
  onTestRunEnd(): void {
    if (!isThorough)
      console.log(`To repeat this sample of the largest suites, set DRYDOCK_SAMPLE=${sampleNumber}.`);
  }
}
