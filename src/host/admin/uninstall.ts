import { existsSync, realpathSync, rmSync } from 'node:fs';

import { UserError } from '../../base/user-error.ts';
import { cleanUpNode } from '../runtime/node-cleanup.ts';
import { defaultDataDirectory } from '../machine-address.ts';
import { readAgentConfig } from '../agent/open-agent.ts';
import { installDirectory, isInstalledFromArchive, scriptPath } from '../program.ts';
import { requireStopped } from '../server/server-files.ts';
import { systemctl } from '../service.ts';
import { environmentPath, isSystemdRunning, unitName, unitPath } from '../systemd.ts';

const installLink = '/usr/local/bin/drydock';

/** In the order of removal. */
const roles = ['agent', 'server'] as const;

export interface UninstallOptions {
  readonly containerRuntimeEndpoint?: string;
  readonly keepProgram?: boolean;
}

/** Returns the files of this program if the install script installed it. */
function programPaths(): readonly string[] {
  if (!isInstalledFromArchive()) return [];
  const isOwnLink = existsSync(installLink) && realpathSync(installLink) === scriptPath('drydock');
  return isOwnLink ? [installLink, installDirectory] : [installDirectory];
}

/** Returns the units, the default data directories and the program files that `uninstall` would remove. */
export function installedPaths({ keepProgram }: UninstallOptions): readonly string[] {
  return [
    ...roles.flatMap((role) => [unitPath(role), environmentPath(role), defaultDataDirectory(role)]),
    ...(keepProgram === true ? [] : programPaths()),
  ].filter((path) => existsSync(path));
}

/** Stops the agent and the server, tears down the node's pods and network, and deletes the installed paths. */
export async function uninstall(options: UninstallOptions): Promise<void> {
  const paths = installedPaths(options);
  if (process.getuid?.() !== 0 && paths.includes(installDirectory))
    throw new UserError(
      `removing ${installDirectory} requires root: run this with sudo, or pass --keep-program`,
    );
  // Stop both before anything is removed, because the server's unit may run the agent.
  const units = isSystemdRunning() ? roles.filter((role) => existsSync(unitPath(role))).map(unitName) : [];
  for (const unit of units) await systemctl('disable', '--now', unit);
  for (const role of roles) await requireStopped(defaultDataDirectory(role), role);
  const agentDirectory = defaultDataDirectory('agent');
  const agent = readAgentConfig(agentDirectory);
  if (agent !== undefined) await cleanUpNode(agentDirectory, agent, options.containerRuntimeEndpoint);
  for (const path of paths) rmSync(path, { recursive: true, force: true });
  if (units.length > 0) await systemctl('daemon-reload');
}
