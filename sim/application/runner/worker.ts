/** The worker thread of `drydock sim test`. */

import { serveSeeds } from '../../runner/serve-seeds.ts';
import { runApplication, type ApplicationSource } from './source.ts';

serveSeeds((source: ApplicationSource) => (options) => runApplication(source, options));
