import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { findHostImageProblem } from '../../host/admin/host-image-check.ts';
import { agentDirectoryOf, holds, type HostRole } from '../../host/data-directory.ts';
import { checkDirectoryVersion } from '../../host/files/directory-format.ts';
import { findStopRisk } from '../../host/guard/stop-risk.ts';
import { guardUpgrade } from '../../host/guard/upgrade.ts';
import { readUnitFlags, unitDirectoryOf } from '../../host/installed-unit.ts';
import { scriptPath } from '../../host/program.ts';
import { kubeconfigFile } from '../../host/server/server-files.ts';
import { nodeCommand } from '../../platform/os/process/signals.ts';

/** The install script runs the hidden `drydock install-check` with the new program, before it changes anything. */
export function addInstallCheckCommand(program: Command): void {
  const command = program.command('install-check', { hidden: true });
  command.command('directories').action(() => {
    checkDirectoryVersion('server', unitDirectoryOf('server'));
    checkDirectoryVersion('agent', agentDirectoryOf(unitDirectoryOf('server')));
    checkDirectoryVersion('agent', unitDirectoryOf('agent'));
  });
  command.command('releases').action(async () => {
    const [server, agent] = [unitDirectoryOf('server'), unitDirectoryOf('agent')];
    // The script stops both units, so neither counts as a running host.
    await (holds('server', server) ? guardUpgrade('server', server, [agent]) : guardUpgrade('agent', agent));
  });
  command.command('settings <role>').action((role: HostRole) => {
    // With --systemd, the check uses the variables of the unit.
    const [node, ...words] = [
      ...nodeCommand,
      scriptPath('drydock'),
      role,
      ...readUnitFlags(role),
      '--systemd',
      '--check-config',
    ];
    const { status, stderr } = spawnSync(node, words, { encoding: 'utf8' });
    if (status !== 0)
      throw new UserError(`the ${role} would not start: ${stderr.trim().replace(/^drydock: /m, '')}`);
  });
  command.command('quorum').action(async () => {
    const risk = await findStopRisk(unitDirectoryOf('server'));
    report(risk && `${risk.cause}. ${risk.remedy}.`);
  });
  command.command('workloads').action(async () => {
    report(await findHostImageProblem(join(unitDirectoryOf('server'), kubeconfigFile)));
  });
}

function report(problem: string | undefined): void {
  if (problem === undefined) return;
  process.stdout.write(`${problem}\n`);
  // The script distinguishes this from a failure of the check.
  process.exitCode = 3;
}
