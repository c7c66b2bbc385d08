import type { BenchCase } from './bench-case.ts';
import { componentSeeds } from './component-seeds.ts';
import { testCommands } from './test-commands.ts';

export const cases: readonly BenchCase[] = [componentSeeds, ...testCommands];
