import type { BenchCase } from '../bench-case.ts';
import { crds } from './crds.ts';
import { failover } from './failover.ts';
import { idle } from './idle.ts';
import { install } from './install.ts';
import { limits } from './limits.ts';
import { local } from './local.ts';
import { up } from './up.ts';
import { pods } from './pods.ts';
import { restore } from './restore.ts';
import { tenant } from './tenant.ts';
import { rotateCa } from './rotate-ca.ts';

/** The cases of `npm run bench -- hosts` by name, in the order in which they run. */
export const benchCases: Readonly<Record<string, BenchCase>> = {
  install,
  up,
  local,
  pods,
  idle,
  failover,
  restore,
  'rotate-ca': rotateCa,
  tenant,
  crds,
  limits,
};
