import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';

import { UserError } from '../../base/user-error.ts';
import { cleanUpNode } from '../runtime/node-cleanup.ts';
import { defaultDataDirectory } from '../machine-address.ts';
import { readAgentConfig } from '../agent/open-agent.ts';
import { requireStopped } from '../server/server-files.ts';
import { unitDirectory, unitName } from '../systemd.ts';

/** Returns the systemd unit and the default data directory of each role, in the order of removal. */
function roles() {
  return (['agent', 'server'] as const).map((command) => ({
    command,
    unit: `${unitDirectory}/${unitName(command)}`,
    directory: defaultDataDirectory(command),
  }));
}

/** Returns the unit files and data directories that exist on this host. */
export function installedPaths(): readonly string[] {
  return roles()
    .flatMap(({ unit, directory }) => [unit, directory])
    .filter((path) => existsSync(path));
}

/** Stops the agent and the server, tears down the node's pods and network, and deletes the installed paths. */
export async function uninstall(runtimeEndpoint: string | undefined): Promise<void> {
  for (const { command, unit, directory } of roles()) {
    if (existsSync(unit)) stopUnit(unitName(command));
    await requireStopped(directory, command);
    const agent = command === 'agent' ? readAgentConfig(directory) : undefined;
    if (agent !== undefined) await cleanUpNode(directory, agent, runtimeEndpoint);
    rmSync(unit, { force: true });
    rmSync(directory, { recursive: true, force: true });
  }
}

function stopUnit(unit: string): void {
  // A host can have unit files without running systemd as PID 1.
  if (!existsSync('/run/systemd/system')) return;
  try {
    execFileSync('systemctl', ['disable', '--now', unit], { stdio: ['ignore', 'ignore', 'pipe'] });
  } catch (error) {
    throw new UserError(`failed to stop ${unit} with systemctl: ${(error as Error).message}`, {
      cause: error,
    });
  }
}
