import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { LmdbBackends } from '../store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { loadCertificate } from '../pki/certificates.ts';
import { serverConfigFile } from '../server/server-files.ts';
import { rejectReplacedStore } from '../store/replaced-store.ts';
import { finishReplacement, storeDirectory } from '../../cluster/backup/replace-data.ts';
import { recoverStore, type Recovered, type RecoveryOptions } from '../../cluster/backup/recover.ts';
import { stoppedServerIn } from './stopped-server.ts';
import { withVersion } from '../files/directory-format.ts';
import { readServerConfig } from '../server/server-config.ts';

/** Makes the stopped server in `directory` the only member. See `recoverStore`. @throws UserError */
export async function recoverServer(directory: string, options: RecoveryOptions = {}): Promise<Recovered> {
  const stopped = stoppedServerIn(directory);
  await finishReplacement(stopped);
  const config = readServerConfig(directory);
  if (config === undefined) {
    throw new UserError(
      `${directory} is not a server data directory (${serverConfigFile} is missing): specify --data-dir, or, if no server is left, use \`drydock snapshot restore\``,
    );
  }
  const store = join(directory, storeDirectory);
  rejectReplacedStore(store);
  const tls = loadCertificate(config.name, config.pkiDirectory);
  const platform = createOsPlatform({ hostname: config.name, tls });
  return await recoverStore(
    { ...stopped, platform },
    new LmdbBackends(),
    withVersion('server', config),
    options,
  );
}
