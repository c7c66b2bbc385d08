import { accessSync, constants } from 'node:fs';

import type { AgentSettings } from '../../cluster/settings.ts';
import type { Logger } from '../../platform/logger.ts';

const hostLogRoot = '/var/log';

/**
 * Returns /var/log if the agent has the host to itself and may write there. Otherwise it returns undefined, and
 * container logs stay in the data directory.
 */
export function findLogRoot({ mode }: Pick<AgentSettings, 'mode'>, logger: Logger): string | undefined {
  if (mode !== 'multi-host' || process.getuid?.() !== 0) return undefined;
  try {
    accessSync(hostLogRoot, constants.W_OK);
    return hostLogRoot;
  } catch (error) {
    logger.warn('/var/log is not writable, keeping container logs in the data directory', {
      problem: (error as Error).message,
    });
    return undefined;
  }
}
