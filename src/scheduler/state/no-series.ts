/** What a policy reads where no trace provides series, as on a real cluster. */

import type { Series } from '../jobs/queue-policy.ts';

export const noSeries: Series = Object.freeze({
  names: Object.freeze([]),
  at: () => undefined,
  steps: () => [],
  mean: () => undefined,
});
