/** A vitest reporter that ends a large run with its slowest files, including their hooks and imports. */
import type { Reporter, TestModule } from 'vitest/node';

const listedFilesMax = 20;

export class DurationReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length <= listedFilesMax) return;
    const files = modules.map((module) => {
      const { duration, collectDuration } = module.diagnostic();
      return { name: module.relativeModuleId, seconds: (duration + collectDuration) / 1000 };
    });
    console.log('Slowest files:');
    for (const { name, seconds } of files.toSorted((a, b) => b.seconds - a.seconds).slice(0, listedFilesMax))
      console.log(`${seconds.toFixed(0).padStart(6)} s  ${name}`);
  }
}
