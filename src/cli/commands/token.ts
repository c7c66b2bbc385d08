import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { timeOption } from '../../host/options.ts';
import { textTable } from '../output/tables.ts';
import { serverTokenPath } from '../../host/backup/backup-api.ts';
import {
  connectAsAdministrator,
  requestJson,
  type AdministratorOptions,
} from '../../host/admin/administrator.ts';
import { formatJoinToken } from '../../cluster/join/join-token.ts';
import {
  createJoinToken,
  deleteJoinToken,
  listJoinTokens,
  tokenHoursDefault,
} from '../../host/server/join-tokens.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { saveTokenCommand, tokenFiles } from '../../host/server/join-instructions.ts';

/** Adds `drydock token`, which manages the tokens that hosts use to join the cluster. */
export function addTokenCommand(program: Command): void {
  const token = program
    .command('token')
    .description('create, list and delete the tokens that hosts use to join the cluster');

  addAdministratorOption(
    token
      .command('create')
      .description('create a join token and print the commands to run on the new host')
      .option('--server', 'create a token for a server instead of an agent')
      .option(
        '--hours <time>',
        'token lifetime in hours; 0 means it never expires',
        String(tokenHoursDefault),
      )
      .option('--quiet', 'print only the token, for scripts'),
  )
    .addHelpText(
      'after',
      `
Examples:
  drydock token create                     for an agent, which runs pods
  drydock token create --server --hours 1  for a server; keep it secret, because it gives access to the cluster's keys`,
    )
    .action(async (options: AdministratorOptions & { server?: boolean; hours: string; quiet?: boolean }) => {
      const hours = timeOption('--hours', options.hours, 'hours', 0, 87_600);
      const { client, ca, serverUrl } = connectAsAdministrator(options);
      const joiner = options.server === true ? 'server' : 'agent';
      const text = formatJoinToken(await createJoinToken(client, { ca, joiner, hours }));
      const flag = joiner === 'server' ? '--join' : '--server';
      if (options.quiet === true) return void process.stdout.write(`${text}\n`);
      process.stdout.write(
        `${saveTokenCommand(joiner, text)}\ndrydock ${joiner} ${flag} ${serverUrl()} --token-file ${tokenFiles[joiner]}\n`,
      );
      process.stderr.write(
        'To install drydock as a service there, replace `drydock` with `sh install.sh`.\n',
      );
      if (joiner === 'server') process.stderr.write('Add --agent if the host should also run pods.\n');
    });

  addAdministratorOption(
    token
      .command('list')
      .description('list the join tokens, without their secrets')
      .option('--json', 'print JSON'),
  ).action(async (options: AdministratorOptions & { json?: boolean }) => {
    const tokens = (await listJoinTokens(connectAsAdministrator(options).client)).map(
      ({ id, joiner, expiryMillis }) => ({
        id,
        joiner,
        ends: expiryMillis === undefined ? 'never' : new Date(expiryMillis).toISOString(),
      }),
    );
    process.stdout.write(
      options.json === true
        ? `${JSON.stringify(tokens, null, 2)}\n`
        : `${textTable(
            ['ID', 'ROLE', 'EXPIRES'],
            tokens.map(({ id, joiner, ends }) => [id, joiner, ends]),
          )}\n`,
    );
  });

  addAdministratorOption(
    token
      .command('delete')
      .description(
        'delete a join token; hosts that have already joined are not affected, and the server token still unlocks snapshots',
      )
      .argument('<id>', 'token ID (the part before the first dot), or the whole token'),
  ).action(async (idOrToken: string, options: AdministratorOptions) => {
    // Accept a whole token as well as its ID.
    const [id = idOrToken] = idOrToken.split('.');
    if (!(await deleteJoinToken(connectAsAdministrator(options).client, id))) {
      throw new UserError(`token ${id} not found: \`drydock token list\` shows the existing tokens`);
    }
    process.stdout.write(`deleted token ${id}\n`);
  });

  addAdministratorOption(
    token
      .command('rotate')
      .description('replace the server token, which unlocks snapshots, and print the new one'),
  ).action(async (options: AdministratorOptions) => {
    const response = await requestJson(connectAsAdministrator(options), 'POST', serverTokenPath);
    process.stdout.write(`${(response as { readonly token: string }).token}\n`);
    process.stderr.write(
      'Store this token, and save a new snapshot. Earlier snapshots need the previous token.\n',
    );
  });
}
