/**
 * The loopback mode: servers, agents and pods share this machine's network, and so its ports.
 *
 * Invariant: an agent's pods are stopped after the agent and under the lock of its directory, so no agent
 * restarts them meanwhile.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

import type { Service } from '../../api/types/service.ts';
import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { services } from '../../client/resources.ts';
import { DirectoryInUseError, withDirectoryLocked } from '../../platform/locked-directory.ts';
import type { Address } from '../../platform/network.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { OsStreams } from '../../platform/os/net/os-streams.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { mapServiceAddress } from '../../proxy/service-address.ts';
import { removeMemoryDirectories } from '../agent/memory-directory.ts';
import { tryBind } from '../ports.ts';
import { stopPods } from '../runtime/node-cleanup.ts';
import { openNodeRuntime } from '../runtime/node-runtime.ts';
import { stopMillisMax, type Child, type Children } from './children.ts';
import {
  podGraceMillis,
  roleOf,
  type ClusterHosts,
  type ClusterParts,
  type HostState,
} from './cluster-hosts.ts';
import type { AgentConfig, ClusterPlan } from './cluster-plan.ts';
import type { Leftovers } from './leftovers.ts';
import { reportPortConflicts } from './port-conflicts.ts';
import { acceptsConnections } from './port-relay.ts';
import type { ClusterAccess } from './service-relays.ts';

const httpsPort = 443;

export class LoopbackHosts implements ClusterHosts {
  readonly plan: ClusterPlan;
  readonly missing = [];
  readonly ports = [];
  readonly #dataDirectory: string;
  readonly #children: Children;
  readonly #leftovers: Leftovers;
  /** The hosts that have been started, and not stopped since. */
  readonly #up = new Set<string>();

  constructor({ dataDirectory, plan, children, leftovers }: ClusterParts) {
    this.plan = plan;
    this.#dataDirectory = dataDirectory;
    this.#children = children;
    this.#leftovers = leftovers;
  }

  stateOf(name: string): HostState {
    if (!this.#up.has(name)) return 'stopped';
    return this.#children.find(name)?.exitStatus === undefined ? 'running' : 'exited';
  }

  async start(name: string, isHeld = false): Promise<Child> {
    const child = this.#children.start(name, [roleOf(name), '--data-dir', join(this.#dataDirectory, name)], {
      isHeld,
    });
    this.#up.add(name);
    this.#leftovers.recordProcess(name, child.pid);
    return child;
  }

  async stop(name: string, isForced: boolean, millisMax = stopMillisMax): Promise<void> {
    if (!this.#up.delete(name)) return;
    const child = must(this.#children.find(name));
    if (isForced) child.kill();
    await child.stop(millisMax);
    const agent = this.plan.agents.find(({ nodeName }) => nodeName === name);
    if (agent !== undefined) await stopAgentPods(this.#dataDirectory, agent, isForced ? 0 : podGraceMillis);
  }

  async setConnected(name: string): Promise<void> {
    throw new UserError(
      `cannot change the link of ${name}, because the hosts of the loopback mode share this machine's network: stop it instead`,
    );
  }

  isListening(address: Address): Promise<boolean> {
    return acceptsConnections(new OsStreams(undefined), address);
  }

  isCurrent(): boolean {
    return true;
  }

  /** Gives the Service `kubernetes` a port that the agents can bind: 443, or else the cluster's base port. */
  async prepareAgents(client: ApiClient): Promise<void> {
    const service = await client.resource(services).get('kubernetes', 'default');
    const { clusterIP, ports: [current, ...others] = [] } = service.spec;
    const failure = await tryBind({ host: clusterIP!, port: httpsPort });
    const port = failure === undefined ? httpsPort : this.plan.settings.basePort;
    if (current?.port === port) return;
    const ports = [{ ...current, port }, ...others];
    await client.resource(services).update({ ...service, spec: { ...service.spec, ports } });
  }

  withService<T>(
    { serviceCidr, serviceBlock }: AgentConfig,
    { clusterIP, ports }: Service['spec'],
    use: (address: Address) => Promise<T>,
  ): Promise<T> {
    return use({ host: mapServiceAddress(clusterIP!, serviceCidr, serviceBlock), port: ports![0]!.port });
  }

  run({ platform, client, print }: ClusterAccess, signal: AbortSignal): Promise<void> {
    return reportPortConflicts({ platform, client, plan: this.plan }, signal, print);
  }

  async close(): Promise<void> {}
}

/**
 * Stops the pods of an agent, because pods outlive their agent. If the user has restarted the agent by hand, it holds
 * the directory lock and its pods are left running.
 */
export async function stopAgentPods(
  dataDirectory: string,
  { nodeName, podCidr }: AgentConfig,
  graceMillis: number,
): Promise<void> {
  const directory = join(dataDirectory, nodeName);
  if (!existsSync(directory)) return;
  const platform = createOsPlatform({ hostname: nodeName, logger: new ConsoleLogger({ level: 'warn' }) });
  try {
    await withDirectoryLocked(platform, directory, async () => {
      const { runtime } = await openNodeRuntime(platform, {
        directory,
        podCidr,
        choice: 'auto',
        onlyStops: true,
      });
      const containers = await runtime.listContainers();
      await Promise.all(containers.map(({ id }) => runtime.stopContainer(id, graceMillis)));
      await stopPods(runtime);
      await removeMemoryDirectories(platform, directory);
    });
  } catch (error) {
    if (!(error instanceof DirectoryInUseError)) throw error;
  }
}
