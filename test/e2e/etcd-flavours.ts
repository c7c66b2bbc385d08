import { describe } from 'vitest';

import { requires } from '../requirements.ts';
import { isThorough, sampleNumber } from '../thorough.ts';
import type { Flavour } from './etcd-process.ts';

/**
 * Defines a suite for drydock and again for a real etcd. `%s` is the flavour. The second suite only validates
 * the expectations, so one sample in six has it. The length of the name spreads the suites over the samples.
 */
export function describeFlavours(name: string, options: object, body: (flavour: Flavour) => void): void {
  describe(name.replace('%s', 'drydock'), options, () => body('drydock'));
  if (!isThorough && (sampleNumber + name.length) % 6 !== 0) return;
  const etcd = requires('etcd');
  const meta = { ...(options as typeof etcd).meta, ...etcd.meta };
  describe(name.replace('%s', 'etcd'), { ...options, ...etcd, meta }, () => body('etcd'));
}
