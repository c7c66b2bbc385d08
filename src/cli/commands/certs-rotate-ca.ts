import { join } from 'node:path';

import { Option, type Command } from 'commander';

import {
  describeStragglers,
  graceSecondsDefault,
  graceSecondsMax,
  type RotationStatus,
} from '../../cluster/ca-rotation/rotation-api.ts';
import { RotationClient } from '../../host/admin/ca-rotation.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { timeOption, usageError } from '../../host/options.ts';
import { tokenFiles } from '../../host/server/join-instructions.ts';
import { kubeconfigFile } from '../../host/server/server-files.ts';

/** An idle agent checks for a rotation every 30 s. */
const timeoutSecondsDefault = 60;

const stageTexts: Readonly<Record<RotationStatus['stage'], string>> = {
  none: 'the cluster has its first CA',
  trust: 'hosts add the new CA, and Secrets get a new encryption key',
  switch: 'servers present new certificates, and sign with the new keys',
  reissue: 'nodes and pods get new certificates and tokens; the grace period follows',
  retire: 'hosts drop the old CA',
  complete: 'the servers accept only the new CA and service account key',
};

interface RotateOptions {
  readonly serverDir?: string;
  readonly grace?: string;
  readonly timeout: string;
  readonly pause?: boolean;
  readonly force?: boolean;
  readonly status?: boolean;
  readonly json?: boolean;
}

/** Adds `drydock certs rotate-ca`. */
export function addRotateCaCommand(certs: Command): void {
  certs
    .command('rotate-ca')
    .description('replace the CAs, the service account key and the server token of the whole cluster')
    .option('--server-dir <dir>', 'data directory of the server, if it is not the default')
    .option(
      '--pause',
      'stop once both CAs are trusted, so that you can restart pods that read ca.crt only once',
    )
    .option(
      '--grace <time>',
      `how many seconds old tokens stay valid after pods have new ones (default: ${graceSecondsDefault})`,
    )
    .option(
      '--timeout <time>',
      'how many seconds to wait for hosts that make no progress',
      String(timeoutSecondsDefault),
    )
    .option('--force', 'after the timeout, continue without the nodes that have not caught up')
    .addOption(
      new Option('--status', 'print the progress, and change nothing').conflicts([
        'pause',
        'grace',
        'timeout',
        'force',
      ]),
    )
    .option('--json', 'with --status, print JSON')
    .addHelpText(
      'after',
      `
Run it once, on any server. It needs no restart. If the command or a host is interrupted, the servers finish the
rotation by themselves. While one is in progress, this command resumes it instead of starting another.`,
    )
    .action(async (options: RotateOptions) => {
      if (options.json === true && options.status !== true) throw usageError('--json requires --status');
      const directory = options.serverDir ?? defaultDataDirectory('server');
      if (options.status !== true) return rotate(directory, options);
      const status = await new RotationClient(directory).status();
      if (options.json === true) print(JSON.stringify(status, null, 2));
      else print(stageLine(status), `CA pin: ${status.pin}`, ...obstacleLines(status));
    });
}

async function rotate(
  directory: string,
  { grace, timeout, pause = false, force = false }: RotateOptions,
): Promise<void> {
  const graceSeconds =
    grace === undefined ? undefined : timeOption('--grace', grace, 'seconds', 0, graceSecondsMax);
  const timeoutMillis = 1000 * timeOption('--timeout', timeout, 'seconds', 1, graceSecondsMax);
  const client = new RotationClient(directory);
  const isNew = ['none', 'complete'].includes((await client.status()).stage);
  await client.startOrResume(graceSeconds, pause);
  const tokenFile = join(directory, tokenFiles.server);
  print(
    `${isNew ? 'Started' : 'Resumed'} the CA rotation. New snapshots need the new server token in ${tokenFile}.`,
  );
  let printed = '';
  const status = await client.wait({
    timeoutMillis,
    isForced: force,
    onStatus(each) {
      if (each.stage !== printed) print(stageLine(each));
      printed = each.stage;
    },
  });
  print(...obstacleLines(status));
  if (status.stage !== 'complete') return;
  await client.enableServerToken();
  print(
    'Next steps:',
    `  Store ${tokenFile} outside the cluster, and run \`drydock snapshot save\`.`,
    `  Replace all copies of ${join(directory, kubeconfigFile)}, and repeat \`drydock monitoring export\`.`,
    '  Restart the pods that call the API and do not reload ca.crt or their token.',
  );
}

function stageLine({ stage }: RotationStatus): string {
  return `${stage}: ${stageTexts[stage]}`;
}

function obstacleLines({ stage, paused, waitingFor, leftBehind }: RotationStatus): readonly string[] {
  const lines = [];
  if (waitingFor.length > 0)
    lines.push(
      `${stage === 'complete' ? 'Still trusting the old CA' : 'Waiting for'}: ${describeStragglers(waitingFor)}`,
    );
  if (leftBehind.length > 0) lines.push(`Left behind: ${describeStragglers(leftBehind)}`);
  if (leftBehind.some(({ kind, problem }) => kind === 'node' && problem === undefined))
    lines.push(
      'To bring a node back, delete its Node, and start its agent with a token from `drydock token create`.',
    );
  if (paused)
    lines.push(
      'The rotation is paused, and the old CA is still valid. To continue, run `drydock certs rotate-ca`.',
    );
  return lines;
}

function print(...lines: readonly string[]): void {
  process.stdout.write(lines.map((line) => `${line}\n`).join(''));
}
