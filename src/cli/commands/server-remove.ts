import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import type { RemovalReport } from '../../cluster/revocation/revocation-api.ts';
import {
  connectAsAdministrator,
  requestJson,
  type AdministratorOptions,
} from '../../host/admin/administrator.ts';
import { queryMembership } from '../../host/admin/backup-status.ts';
import { membersPath } from '../../cluster/join/join-service.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { lostQuorumText } from '../output/backup-text.ts';
import { removalText } from '../output/revocation-text.ts';

/** Adds `drydock server remove`, which permanently removes a server from the cluster. */
export function addServerRemoveCommand(server: Command): void {
  addAdministratorOption(
    server
      .command('remove')
      .description(
        'permanently remove a server from the cluster and revoke its certificates; if it is running, it stops',
      )
      .argument('<name>', 'name of the server, as shown by `drydock status`'),
  )
    .addHelpText(
      'after',
      `
A server that is down still counts towards the quorum until it is removed. Three servers tolerate one failure,
and two tolerate none. Remove a lost server before adding its replacement:
  drydock server remove h3
  drydock token create --server`,
    )
    .action(async (name: string, options: AdministratorOptions) => {
      const admin = connectAsAdministrator(options);
      const { lostQuorum } = await queryMembership(admin);
      if (lostQuorum !== undefined)
        throw new UserError(`cannot remove ${name}. ${lostQuorumText(lostQuorum)}`);
      const report = await requestJson(admin, 'DELETE', `${membersPath}/${encodeURIComponent(name)}`);
      process.stdout.write(
        `removed server ${name} from the cluster; run \`drydock uninstall\` on it to delete its data\n${removalText(name, report as RemovalReport)}`,
      );
    });
}
