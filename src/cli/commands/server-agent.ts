import { once } from 'node:events';
import { createInterface } from 'node:readline';

import type { Command } from 'commander';

import { copyTaint } from '../../api/nodes/copy-taint.ts';
import { must } from '../../base/assert.ts';
import { defaultPorts } from '../../cluster/reserved-ports.ts';
import { openAgent } from '../../host/agent/open-agent.ts';
import { runAgent } from '../../host/agent/run-agent.ts';
import { labelControlPlaneNode, prepareServerAgent } from '../../host/agent/server-agent.ts';
import { runUntilSignal } from '../../host/component.ts';
import { agentDirectoryOf } from '../../host/data-directory.ts';
import { selectConfigurationFile } from '../../host/files/configuration-file.ts';
import { withProcessRecord } from '../../host/process-record.ts';
import { recordSetup, rejectMissingData } from '../../host/setup-record.ts';
import { shutdownMillisOf } from '../../kubelet/kubelet-options.ts';
import { configureProcessLogging } from '../../platform/os/console-logger.ts';
import { useReservedSpace } from '../../platform/os/disk/reserved-space.ts';
import type { GivenValue } from '../settings/setting.ts';
import { nodeTable } from '../settings/tables.ts';
import { readServerConfig } from '../../host/server/server-config.ts';

/** The hidden `drydock server-agent` is the child process of `drydock server --agent` (host/server/agent-process.ts). */
export function addServerAgentCommand(program: Command): void {
  program.command('server-agent <server-dir>', { hidden: true }).action(async (serverDirectory: string) => {
    // The server has read the file. An edit takes effect when the server restarts, not when its agent does.
    selectConfigurationFile(false);
    const input = createInterface({ input: process.stdin });
    input.once('close', () => process.kill(process.pid, 'SIGTERM'));
    const [line] = (await once(input, 'line')) as [string];
    const settings = await nodeTable.load(new Map(JSON.parse(line) as [string, GivenValue[]][]));
    configureProcessLogging(settings.logging);
    // The open pipe must not keep the process alive after a failure.
    process.stdin.unref();
    const server = must(readServerConfig(serverDirectory), 'the server has created its directory');
    const directory = agentDirectoryOf(serverDirectory);
    useReservedSpace(directory);
    const prepare = () => prepareServerAgent(directory, server);
    await withProcessRecord('agent', directory, async (willListen) => {
      rejectMissingData('agent', directory, { canRejoin: false });
      const taints = [...settings.nodeMetadata.taints, ...(server.copyOf === undefined ? [] : [copyTaint])];
      const nodeMetadata = { ...settings.nodeMetadata, taints };
      const member = server.members.find(({ name }) => name === server.name);
      const ownServer = { api: server.apiListen.port, peer: member?.peerAddress.port ?? defaultPorts.peer };
      const options = {
        ...settings,
        nodeMetadata,
        ownServer,
        ...(await prepare()),
        reissueClientCertificate: prepare,
      };
      const config = await openAgent(directory, options);
      recordSetup('agent', directory, config.nodeName);
      willListen(config.kubeletListen);
      await runUntilSignal(async (signal, extendShutdown) => {
        extendShutdown(shutdownMillisOf(settings.shutdownGrace));
        await Promise.all([
          runAgent(directory, config, options, signal),
          labelControlPlaneNode(server, config.nodeName, signal),
        ]);
      });
    });
  });
}
