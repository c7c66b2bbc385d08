import type { BenchCase } from '../bench-case.ts';
import { edit } from './edit.ts';
import { failover } from './failover.ts';
import { idle } from './idle.ts';
import { limits } from './limits.ts';
import { local } from './local.ts';
import { pods } from './pods.ts';
import { real } from './real.ts';

/** The cases of `npm run bench -- hosts` by name, in the order in which they run. */
export const benchCases: Readonly<Record<string, BenchCase>> = {
  local,
  edit,
  real,
  pods,
  idle,
  failover,
  limits,
};
