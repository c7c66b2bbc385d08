import { readAgentConfig } from '../agent/open-agent.ts';
import { agentDirectoryOf } from '../data-directory.ts';
import { isInstalledFromArchive } from '../program.ts';
import { installService, isListening } from '../service.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import type { UnitRequest } from '../systemd.ts';
import { runsAgent } from './agent-process.ts';
import { joinInstructions, lacksInitialTokens } from './join-instructions.ts';

/**
 * Installs the unit of a server. A start also waits for the server's agent and, in a new cluster, for the join tokens.
 * Returns the text for the operator.
 *
 * @throws UserError
 */
export async function installServerService(
  unit: UnitRequest,
  directory: string,
  config: ServerConfig,
  hasOwnToken: boolean,
): Promise<string> {
  const isNewCluster = lacksInitialTokens(directory, config);
  const text = await installService(unit, directory, async () => {
    if (lacksInitialTokens(directory, config)) return false;
    if (!runsAgent(directory, undefined)) return true;
    const agent = readAgentConfig(agentDirectoryOf(directory));
    return agent !== undefined && (await isListening(agent.kubeletListen));
  });
  if (!unit.starts || !isNewCluster) return text;
  const program = isInstalledFromArchive() ? 'sh install.sh' : 'drydock';
  return text + joinInstructions(directory, config, { program, hasOwnToken });
}
