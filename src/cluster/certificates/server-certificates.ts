import type { Platform } from '../../platform/platform.ts';
import type { ServerConfig } from '../../host/supervisor/cluster-plan.ts';
import { isDue } from './node-certificates.ts';
import { issueServerCertificates } from '../../host/server/server-files.ts';

const lookAgainMillis = 60 * 60 * 1000;

/** Renews a server's certificates in time: it has the authority's key itself. All its parts show them without a restart. */
export async function keepServer(
  { clock, logger }: Platform,
  directory: string,
  config: ServerConfig,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    if (isDue(config.pkiDirectory, 'client', clock.wallMillis())) {
      const { loadAuthority } = await import('../../platform/os/pki.ts');
      await issueServerCertificates(await loadAuthority(config.pkiDirectory), directory, config);
      logger.info('has new certificates', { directory: config.pkiDirectory });
    }
    await clock.sleep(lookAgainMillis, signal);
  }
}
