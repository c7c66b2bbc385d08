/** The worker thread for any source. */

import { serveSeeds } from '../runner/serve-seeds.ts';
import { runAnyScenario } from './scenario-run.ts';
import { loadAnyScenario, type AnySource } from './source.ts';

serveSeeds((source: AnySource) => {
  const written = source.type === 'file' ? loadAnyScenario(source, 1) : undefined;
  return (options) => runAnyScenario(written ?? loadAnyScenario(source, options.seed), options);
});
