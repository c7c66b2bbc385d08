import { describe } from 'vitest';

import { requires } from '../requirements.ts';
import { isThorough } from '../thorough.ts';
import type { Flavour } from './etcd-process.ts';

/**
 * Defines a suite for drydock and again for a real etcd. `%s` is the flavour. The second suite only validates
 * the expectations, so it runs in thorough mode.
 */
export function describeFlavours(name: string, options: object, body: (flavour: Flavour) => void): void {
  describe(name.replace('%s', 'drydock'), options, () => body('drydock'));
  if (!isThorough) return;
  const etcd = requires('etcd');
  const meta = { ...(options as typeof etcd).meta, ...etcd.meta };
  describe(name.replace('%s', 'etcd'), { ...options, ...etcd, meta }, () => body('etcd'));
}
