import { join } from 'node:path';

import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { serverConfigSchema } from '../files/config-schemas.ts';
import { readConfig } from '../files/read-config.ts';
import { serverConfigFile } from '../../cluster/backup/replace-data.ts';
import { checkDirectoryVersion, migrateHostConfig } from '../files/directory-format.ts';

/**
 * Reads the configuration of the server in `directory`. Returns undefined if there is none.
 *
 * @throws UserError if the file is corrupt or from a newer release
 */
export function readServerConfig(directory: string): ServerConfig | undefined {
  checkDirectoryVersion('server', directory);
  return readConfig(
    join(directory, serverConfigFile),
    serverConfigSchema,
    'restore it from a backup; for a server of `drydock up`, run that or `drydock init` again to regenerate it',
    (stored) => migrateHostConfig('server', directory, stored),
  );
}
