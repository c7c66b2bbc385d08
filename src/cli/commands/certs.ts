import { join } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { textTable } from '../output/tables.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readAgentConfig } from '../../host/agent/open-agent.ts';
import { issueServerCertificates } from '../../host/server/server-files.ts';
import {
  certificateProblem,
  expiryWarningDays,
  findCertificates,
  renewAgentCertificates,
} from '../../host/admin/host-certificates.ts';
import { addRevocationCommands } from './certs-revoke.ts';
import { addRotateCaCommand } from './certs-rotate-ca.ts';
import { checkDirectoryVersion } from '../../host/files/directory-format.ts';
import { readServerConfig } from '../../host/server/server-config.ts';

interface CertsOptions {
  readonly serverDir?: string;
  readonly agentDir?: string;
}

/** Adds `drydock certs`, which lists and renews the certificates of this host. */
export function addCertsCommand(program: Command): void {
  const certs = program
    .command('certs')
    .description('list, renew and revoke certificates, and rotate the CA');
  const withDirectoryOptions = (command: Command): Command =>
    command
      .option('--server-dir <dir>', 'data directory of the server, if it is not the default')
      .option('--agent-dir <dir>', 'data directory of the agent, if it is not the default');

  withDirectoryOptions(
    certs
      .command('check')
      .description(
        `list the certificates; exit with status 1 if one is not valid yet or expires within ${expiryWarningDays} days`,
      )
      .option('--json', 'print JSON'),
  ).action((options: CertsOptions & { readonly json?: boolean }) => {
    const certificates = dataDirectoriesOf(options).flatMap((directory) =>
      findCertificates(join(directory, 'pki')),
    );
    if (certificates.length === 0)
      throw new UserError('no certificates found: this host has no server or agent data directory');
    process.stdout.write(
      options.json === true
        ? `${JSON.stringify(certificates, null, 2)}\n`
        : `${textTable(
            ['CERTIFICATE', 'SUBJECT', 'EXPIRES', 'DAYS'],
            certificates.map(({ file, of, ends, days, ageSeconds }) => [
              file,
              of,
              ends,
              ageSeconds < 0 ? 'not valid yet' : days,
            ]),
          )}\n`,
    );
    const problem = certificateProblem(certificates);
    if (problem !== undefined) throw new UserError(`${problem.found}: ${problem.remedy}`);
  });

  withDirectoryOptions(
    certs
      .command('rotate')
      .description(
        'renew the certificates now; running processes load them within seconds, without a restart',
      ),
  ).action(async (options: CertsOptions) => {
    const [serverDirectory, agentDirectory] = dataDirectoriesOf(options) as [string, string];
    const server = readServerConfig(serverDirectory);
    const agent = readAgentConfig(agentDirectory);
    if (server === undefined && agent === undefined) {
      throw new UserError('no certificates found: this host has no server or agent data directory');
    }
    if (server !== undefined) {
      await issueServerCertificates(serverDirectory, server);
      process.stdout.write(
        `${serverDirectory}: renewed, including the administrator certificate in the kubeconfig\n`,
      );
    }
    if (agent !== undefined) {
      await renewAgentCertificates(agent);
      process.stdout.write(`${agentDirectory}: renewed\n`);
    }
  });

  addRevocationCommands(certs);
  addRotateCaCommand(certs);
}

function dataDirectoriesOf({ serverDir, agentDir }: CertsOptions): readonly string[] {
  const server = serverDir ?? defaultDataDirectory('server');
  const agent = agentDir ?? defaultDataDirectory('agent');
  checkDirectoryVersion('server', server);
  checkDirectoryVersion('agent', agent);
  return [server, agent];
}
