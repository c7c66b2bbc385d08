import type { Command } from 'commander';

import { stdoutColors } from '../../host/terminal/colors.ts';
import { UserError } from '../../base/user-error.ts';
import type { Finding } from '../../host/admin/finding.ts';
import { checkHost } from '../../host/admin/host-checks.ts';

/** Adds `drydock check`, which runs preflight checks on a host before installation. */
export function addCheckCommand(program: Command): void {
  program
    .command('check')
    .description(
      'check whether this host can run a server and an agent, and suggest fixes; exit with status 1 if it cannot',
    )
    .option(
      '--server <url>',
      "also check that this server is reachable and that its clock agrees with this host's",
    )
    .option('--json', 'print JSON')
    .action(async (options: { readonly server?: string; readonly json?: boolean }) => {
      const findings = await checkHost(options.server);
      process.stdout.write(
        options.json === true ? `${JSON.stringify(findings, null, 2)}\n` : render(findings),
      );
      const failed = findings.filter(({ verdict }) => verdict === 'failed');
      if (failed.length > 0)
        throw new UserError(`preflight checks failed: ${failed.map(({ what }) => what).join(', ')}`);
    });
}

function render(findings: readonly Finding[]): string {
  const labels = {
    good: stdoutColors.green('ok  '),
    lacking: stdoutColors.yellow('warn'),
    failed: stdoutColors.red('fail'),
  };
  return findings
    .map(
      ({ what, verdict, found, remedy }) =>
        `${labels[verdict]}  ${what}: ${found}${remedy === undefined ? '' : `\n      ${remedy}`}\n`,
    )
    .join('');
}
