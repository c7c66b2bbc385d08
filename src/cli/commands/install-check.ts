import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { listLabelledNamespaces } from '../../cluster/server/privileged-namespaces.ts';
import { connectToThisHost } from '../../host/admin/administrator.ts';
import { agentDirectoryOf, type HostRole } from '../../host/data-directory.ts';
import { checkDirectoryVersion } from '../../host/files/directory-format.ts';
import { findStopRisk } from '../../host/guard/stop-risk.ts';
import { guardUpgrade } from '../../host/guard/upgrade.ts';
import { readUnitFlags, unitDirectoryOf } from '../../host/installed-unit.ts';
import { scriptPath } from '../../host/program.ts';
import { kubeconfigFile } from '../../host/server/server-files.ts';
import { nodeCommand } from '../../platform/os/process/signals.ts';

/** The install script runs the hidden `drydock install-check` with the new program. It changes nothing. */
export function addInstallCheckCommand(program: Command): void {
  const command = program.command('install-check', { hidden: true });
  command.command('directories').action(() => {
    checkDirectoryVersion('server', unitDirectoryOf('server'));
    checkDirectoryVersion('agent', agentDirectoryOf(unitDirectoryOf('server')));
    checkDirectoryVersion('agent', unitDirectoryOf('agent'));
  });
  command.command('releases').action(async () => {
    for (const role of ['server', 'agent'] as const) await guardUpgrade(role, unitDirectoryOf(role));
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
    if (risk === undefined) return;
    process.stdout.write(`${risk.cause}. ${risk.remedy}.\n`);
    // The script distinguishes this from a failure of the check.
    process.exitCode = 3;
  });
  // The script runs this one after the server has started, and limits its time.
  command.command('labels').action(async () => {
    const { client } = connectToThisHost({ kubeconfig: join(unitDirectoryOf('server'), kubeconfigFile) });
    let labelled: readonly string[] | undefined;
    while ((labelled = await listLabelledNamespaces(client)) === undefined) await sleep(200);
    if (labelled.length === 0) return;
    const lines = [
      'These namespaces have the Pod Security label "privileged", because their workloads violate "baseline":',
      ...labelled.map((line) => `  ${line}`),
      "Their users can read the cluster's keys. Move such workloads to a namespace of administrators, and remove the label.",
    ];
    process.stdout.write(`${lines.join('\n')}\n`);
  });
}
