import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { tlsFiles } from '../../platform/os/net/tls.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { formatJoinToken, type JoinToken } from '../../cluster/join/join-token.ts';
import type { JoinRole } from '../../cluster/join/token-secret.ts';
import { createChosenToken, saveChosenToken } from './chosen-token.ts';
import { runsAgent } from './agent-process.ts';
import { createJoinToken, tokenHoursDefault } from './join-tokens.ts';
import { kubeconfigFile } from './server-files.ts';

const retryMillis = 100;

/** Files in the first server's data directory that hold the initial join tokens, for scripts. */
export const tokenFiles: Readonly<Record<JoinRole, string>> = {
  server: 'server-token',
  agent: 'agent-token',
};

/**
 * Creates the initial join tokens once the first server is serving, and prints how to use and join the
 * cluster.
 */
export async function printJoinInstructions(
  { clock }: Platform,
  {
    client,
    directory,
    config,
    print,
  }: {
    readonly client: ApiClient;
    readonly directory: string;
    readonly config: ServerConfig;
    readonly print: (text: string) => void;
  },
  signal: AbortSignal,
): Promise<void> {
  const ca = readFileSync(join(config.pkiDirectory, tlsFiles.ca), 'utf8');
  const createToken = async (joiner: JoinRole, chosen?: JoinToken): Promise<void> => {
    const token = chosen ?? (await createJoinToken(client, { ca, joiner, hours: tokenHoursDefault }));
    writeFileAtomically(join(directory, tokenFiles[joiner]), `${formatJoinToken(token)}\n`);
  };
  while (!signal.aborted) {
    try {
      const chosen = await createChosenToken(client, directory, ca);
      await createToken('agent');
      // This file is written last, because it marks the tokens as created.
      await createToken('server', chosen);
      saveChosenToken(directory, undefined);
      print(joinInstructions(directory, config, { program: 'drydock', hasOwnToken: chosen !== undefined }));
      return;
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      await clock.sleep(retryMillis, signal);
    }
  }
}

/** Reports whether this is the first server of a cluster, and has not created the initial join tokens yet. */
export function lacksInitialTokens(directory: string, { bindHost, hasJoined }: ServerConfig): boolean {
  // Only the servers of `drydock up` have no `bindHost`.
  return bindHost !== undefined && hasJoined !== true && !existsSync(join(directory, tokenFiles.server));
}

/** Returns a command that writes the token's file on the new host. Other users could read a token in a flag. */
export function saveTokenCommand(joiner: JoinRole, token: string): string {
  return `(umask 077 && echo ${token} >${tokenFiles[joiner]})`;
}

/** Returns how to use and join the cluster. `program` is the command that other hosts run. */
export function joinInstructions(
  directory: string,
  config: ServerConfig,
  { program, hasOwnToken }: { readonly program: string; readonly hasOwnToken: boolean },
): string {
  const url = httpsUrl(config.apiListen);
  // Print the tokens only to a terminal. Other output may go to a log whose readers must not be able to join.
  const stepsOf = (joiner: JoinRole, command: string): string => {
    const file = join(directory, tokenFiles[joiner]);
    const token = process.stdout.isTTY ? readFileSync(file, 'utf8').trim() : undefined;
    const lines = [
      token === undefined ? `# First copy ${file} from this host.` : saveTokenCommand(joiner, token),
      `${program} ${command} --token-file ${tokenFiles[joiner]}`,
    ];
    return lines.map((line) => `  ${line}`).join('\n');
  };
  return `
The cluster runs. To use it from this host:
  export KUBECONFIG=${join(directory, kubeconfigFile)}
  kubectl get nodes
To add a node that runs pods, run this on it:
${stepsOf('agent', `agent --server ${url}`)}
To tolerate the loss of any one server, run this on two more hosts:
${stepsOf('server', `server${runsAgent(directory, undefined) ? ' --agent' : ''} --join ${url}`)}
${hasOwnToken ? 'Your own token lets servers and agents join, and does not expire. The agent token expires' : 'The tokens expire'} after ${tokenHoursDefault} hours; \`drydock token create\` creates new ones.

`;
}
