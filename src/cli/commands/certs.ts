import { join } from 'node:path';

import type { Command } from 'commander';

import { loadAuthority } from '../../platform/os/pki.ts';
import { UserError } from '../../base/user-error.ts';
import { textTable } from '../output/tables.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readAgentConfig } from '../../host/agent/open-agent.ts';
import { readServerConfig } from '../../host/server/open-server.ts';
import { issueServerCertificates } from '../../host/server/server-files.ts';
import { certificatesBelow, renewAgentCertificates } from '../../host/admin/host-certificates.ts';

/** Automatic renewal happens much earlier, so a certificate this close to expiry is not being renewed. */
const worryingDays = 14;

interface CertsOptions {
  readonly serverDir?: string;
  readonly agentDir?: string;
}

/** Adds `drydock certs`, which lists and renews the certificates of this host. */
export function addCertsCommand(program: Command): void {
  const certs = program.command('certs').description('show and renew the certificates of this host');
  const withFolders = (command: Command): Command =>
    command
      .option('--server-dir <dir>', "the server's data, if not where it is by default")
      .option('--agent-dir <dir>', "the agent's");

  withFolders(
    certs
      .command('check')
      .description(`list them; exit 1 when one ends within ${worryingDays} days`)
      .option('--json', 'print JSON'),
  ).action((options: CertsOptions & { readonly json?: boolean }) => {
    const found = foldersOf(options).flatMap((folder) => certificatesBelow(join(folder, 'pki')));
    if (found.length === 0)
      throw new UserError('this host has no certificates: it runs neither a server nor an agent');
    process.stdout.write(
      options.json === true
        ? `${JSON.stringify(found, null, 2)}\n`
        : `${textTable(
            ['CERTIFICATE', 'OF', 'ENDS', 'DAYS'],
            found.map(({ file, of, ends, days }) => [file, of, ends, days]),
          )}\n`,
    );
    const old = found.find(({ days }) => days < worryingDays);
    if (old !== undefined) {
      throw new UserError(`${old.file} ends in ${old.days} days: \`drydock certs rotate\` renews it`);
    }
  });

  withFolders(
    certs
      .command('rotate')
      .description('renew them now; what runs shows the new ones within seconds, and needs no restart'),
  ).action(async (options: CertsOptions) => {
    const [serverFolder, agentFolder] = foldersOf(options) as [string, string];
    const server = readServerConfig(serverFolder);
    const agent = readAgentConfig(agentFolder);
    if (server === undefined && agent === undefined) {
      throw new UserError('this host has no certificates: it runs neither a server nor an agent');
    }
    if (server !== undefined) {
      await issueServerCertificates(await loadAuthority(server.pkiDirectory), serverFolder, server);
      process.stdout.write(`${serverFolder}: renewed, and the administrator's in its kubeconfig too\n`);
    }
    if (agent !== undefined) {
      await renewAgentCertificates(agent);
      process.stdout.write(`${agentFolder}: renewed\n`);
    }
  });
}

function foldersOf({ serverDir, agentDir }: CertsOptions): readonly string[] {
  return [serverDir ?? defaultDataDirectory('server'), agentDir ?? defaultDataDirectory('agent')];
}
