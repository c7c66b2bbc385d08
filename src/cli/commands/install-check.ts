import { join } from 'node:path';

import type { Command } from 'commander';

import { findQuorumRisk } from '../../host/admin/quorum-check.ts';
import { agentDirectoryOf, expectedDataDirectory, type HostRole } from '../../host/data-directory.ts';
import { readTextIfExists } from '../../host/files/config-file.ts';
import { checkDirectoryVersion } from '../../host/files/directory-format.ts';
import { unitPath } from '../../host/systemd.ts';
import { UserError } from '../../base/user-error.ts';
import { readServerConfig } from '../../host/server/open-server.ts';
import { kubeconfigFile } from '../../host/server/server-files.ts';

/** The install script runs the hidden `drydock install-check` with the new program, before it changes anything. */
export function addInstallCheckCommand(program: Command): void {
  const command = program.command('install-check', { hidden: true });
  command.command('directories').action(() => {
    checkDirectoryVersion('server', unitDirectoryOf('server'));
    checkDirectoryVersion('agent', agentDirectoryOf(unitDirectoryOf('server')));
    checkDirectoryVersion('agent', unitDirectoryOf('agent'));
  });
  command.command('quorum').action(async () => {
    const directory = unitDirectoryOf('server');
    const config = readServerConfig(directory);
    if (config === undefined) throw new UserError(`${directory} has no server`);
    const risk = await findQuorumRisk(config.name, join(directory, kubeconfigFile));
    if (risk === undefined) return;
    process.stdout.write(`${risk}\n`);
    // The script distinguishes this from a failure of the check.
    process.exitCode = 3;
  });
}

/** Returns the data directory of a role's unit. drydock quotes every word of a unit, but an operator may not. */
function unitDirectoryOf(role: HostRole): string {
  const unit = readTextIfExists(unitPath(role)) ?? '';
  const [, quoted, bare] = /^ExecStart=.*?--data-dir"?[ =](?:"((?:[^"\\]|\\.)*)"|(\S+))/m.exec(unit) ?? [];
  return (quoted ?? bare)?.replaceAll(/\\(.)|([%$])\2/g, '$1$2') ?? expectedDataDirectory(role);
}
