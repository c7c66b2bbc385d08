import type { Command } from 'commander';

import { parseTime } from '../../api/formats/time.ts';
import { UserError } from '../../base/user-error.ts';
import { nodes } from '../../client/resources.ts';
import type { RevocationChange, RevocationReport } from '../../cluster/revocation/revocation-api.ts';
import {
  connectAsAdministrator,
  type Administrator,
  type AdministratorOptions,
} from '../../host/admin/administrator.ts';
import {
  readCertificateToRevoke,
  readListToImport,
  requestRevocations,
} from '../../host/admin/revocations.ts';
import { collect, usageError } from '../../host/options.ts';
import { deleteJoinToken, listJoinTokens } from '../../host/server/join-tokens.ts';
import { canonicalSerial } from '../../platform/os/crypto/certificate-origin.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { hostsText, revocationsText } from '../output/revocation-text.ts';

const targetFlags = ['certificate', 'serial', 'user', 'node', 'from'] as const;
type TargetFlag = (typeof targetFlags)[number];

interface Options extends AdministratorOptions, Readonly<Partial<Record<TargetFlag, readonly string[]>>> {
  readonly keepCurrent?: boolean;
  readonly stopWaiting?: boolean;
  readonly forgetBefore?: string;
  readonly json?: boolean;
}

/** Adds `drydock certs revoke`, `reinstate` and `revocations`. */
export function addRevocationCommands(certs: Command): void {
  addAdministratorOption(
    certs
      .command('revoke')
      .description('shut out a certificate, a user or a node on every host, and end its open connections')
      .option(
        '--certificate <file>',
        'a certificate, as a PEM file or the current context of a kubeconfig',
        collect,
      )
      .option('--serial <hex>', 'the certificate with this serial number', collect)
      .option('--user <name>', 'all certificates and tokens of a user, until `certs reinstate`', collect)
      .option(
        '--node <name>',
        "a node's certificates, the tokens of its pods, and all existing join tokens",
        collect,
      )
      .option('--from <file>', "everything in another host's revocations.json", collect)
      .option('--keep-current', 'with --user: keep the certificate that this command uses, and later ones'),
  )
    .addHelpText(
      'after',
      `
Exits with status 1 if a host has not confirmed within 5 s. The revocation still holds on the others.
If a server's kubeconfig has leaked, run this on a server:
  drydock certs rotate
  drydock certs revoke --user kubernetes-admin --keep-current`,
    )
    .action(revoke);

  addAdministratorOption(
    certs
      .command('reinstate')
      .description('accept new credentials of a revoked user or node; the existing ones stay revoked')
      .option('--user <name>', 'name of the user', collect)
      .option('--node <name>', 'name of the node; joining with a new token also reinstates it', collect),
  ).action(async (options: Options) => {
    const [kind, name] = selectTarget(options, ['user', 'node']);
    const report = await requestRevocations(connectAsAdministrator(options), {
      action: 'reinstate',
      kind,
      name,
    });
    process.stdout.write(`reinstated ${kind} ${name}: credentials that are issued from now on are valid\n`);
    printConfirmation(report);
  });

  addAdministratorOption(
    certs
      .command('revocations')
      .description('list the revocations, and the hosts that have not confirmed them')
      .option(
        '--forget-before <date>',
        'drop the entries that last changed before this date or RFC 3339 time; their credentials work again unless they have expired',
      )
      .option(
        '--stop-waiting',
        'after a restore on an empty host, accept earlier credentials again without waiting for the revocations of further agents',
      )
      .option('--json', 'print JSON'),
  ).action(async (options: Options) => {
    if (options.stopWaiting === true && options.forgetBefore !== undefined)
      throw usageError('--stop-waiting cannot be used with --forget-before');
    const change = options.forgetBefore === undefined ? undefined : parseForgetBefore(options.forgetBefore);
    const report = await requestRevocations(
      connectAsAdministrator(options),
      options.stopWaiting === true ? { action: 'end-hold' } : change,
    );
    process.stdout.write(
      options.json === true
        ? `${JSON.stringify(report, null, 2)}\n`
        : revocationsText(report.revocations) + hostsText(report.hosts),
    );
  });
}

async function revoke(options: Options): Promise<void> {
  const [flag, value] = selectTarget(options, targetFlags);
  const { keepCurrent: keepsCurrent } = options;
  if (keepsCurrent === true && flag !== 'user') throw usageError('--keep-current requires --user');
  const admin = connectAsAdministrator(options);
  const send = async (change: RevocationChange, description: string): Promise<RevocationReport> => {
    const report = await requestRevocations(admin, change);
    process.stdout.write(`revoked ${description}\n`);
    return report;
  };
  const action = 'revoke';
  if (flag === 'from')
    return printConfirmation(
      await send({ action: 'import', list: readListToImport(value) }, `the entries of ${value}`),
    );
  if (flag === 'certificate' || flag === 'serial') {
    const read = flag === 'certificate' ? readCertificateToRevoke(value, admin.ca) : undefined;
    const name = read?.serial ?? canonicalSerial(value);
    const owner = read === undefined ? '' : ` of ${JSON.stringify(read.user)}`;
    return printConfirmation(
      await send({ action, kind: 'certificate', name }, `certificate ${name}${owner}`),
    );
  }
  const tokens = flag === 'node' ? await listJoinTokens(admin.client) : [];
  const exception = keepsCurrent === true ? ', except the current certificate and later ones' : '';
  const report = await send(
    { action, kind: flag, name: value, keepsCurrent },
    `${flag} ${value}${exception}`,
  );
  if (flag === 'node')
    await finishNode(
      admin,
      value,
      tokens.map(({ id }) => id),
    );
  printConfirmation(report);
}

/** Deletes the revoked join tokens, so that `token list` agrees, and prints what is left. */
async function finishNode({ client }: Administrator, name: string, tokens: readonly string[]): Promise<void> {
  for (const id of tokens) await deleteJoinToken(client, id);
  if (tokens.length > 0)
    process.stdout.write(`deleted the join tokens, because the node may hold one: ${tokens.join(', ')}\n`);
  const { items } = await client.resource(nodes).list({ fieldSelector: `metadata.name=${name}` });
  process.stdout.write(
    items.length === 0
      ? `no Node is named ${name}: unless you have deleted it, check the name with \`kubectl get nodes\`\n`
      : `change the Secrets that its pods use, and run \`kubectl delete node ${name}\` to move the pods and to cut it off from the pod network\n`,
  );
}

function selectTarget<Flag extends TargetFlag>(
  options: Options,
  flags: readonly Flag[],
): readonly [Flag, string] {
  const [target, ...others] = flags.flatMap((flag) =>
    (options[flag] ?? []).map((value) => [flag, value] as const),
  );
  if (target !== undefined && others.length === 0) return target;
  throw usageError(`specify exactly one of ${flags.map((flag) => `--${flag}`).join(', ')}`);
}

function parseForgetBefore(text: string): RevocationChange {
  const beforeMillis = parseTime(text) ?? parseTime(`${text}T00:00:00Z`);
  if (beforeMillis !== undefined && beforeMillis >= 0) return { action: 'forget', beforeMillis };
  throw usageError(`invalid --forget-before "${text}": expected a date such as 2026-01-31`);
}

function printConfirmation({ hosts }: RevocationReport): void {
  process.stdout.write(hostsText(hosts));
  if (hosts.every(({ state }) => state === 'confirmed')) return;
  throw new UserError(
    'the change is stored, but some hosts have not confirmed it: check again with `drydock certs revocations`',
  );
}
