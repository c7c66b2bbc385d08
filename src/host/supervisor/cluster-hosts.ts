/** What the supervisor of a local cluster needs of its hosts, in either mode. */

import type { Node } from '../../api/types/node.ts';
import type { Service } from '../../api/types/service.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { Address } from '../../platform/network.ts';
import type { Missing } from '../namespaces/support.ts';
import type { Child, Children } from './children.ts';
import type { AgentConfig, ClusterPlan } from './cluster-plan.ts';
import type { Leftovers } from './leftovers.ts';
import type { ClusterAccess, RelayedPort } from './service-relays.ts';

/**
 * The termination grace period of pods when their host stops. It is short, because the user waits for all of
 * it if a container ignores SIGTERM.
 */
export const podGraceMillis = 2000;

/** `exited` means that the server or agent has exited by itself, or was killed. Its pods may still run. */
export type HostState = 'running' | 'disconnected' | 'exited' | 'stopped';

export interface MountState {
  /** The hosts that keep a replaced source of a mount until they boot again. */
  readonly staleHosts: readonly string[];
  readonly notices: readonly string[];
}

/** What the supervisor gives to its hosts. */
export interface ClusterParts {
  readonly dataDirectory: string;
  readonly plan: ClusterPlan;
  readonly children: Children;
  readonly leftovers: Leftovers;
}

/**
 * Where the servers and agents of a local cluster run: in namespaces (namespace-hosts.ts), or on this machine's
 * loopback interface (loopback-hosts.ts). The caller runs at most one operation on a host at a time.
 */
export interface ClusterHosts {
  readonly plan: ClusterPlan;
  /** What the machine lacks for these hosts. */
  readonly missing: readonly Missing[];
  /** The node ports and load balancers that are relayed to this machine. */
  readonly ports: readonly RelayedPort[];
  stateOf(name: string): HostState;
  /** Boots the host unless it is up, and starts its server or agent. A held agent waits for the end of its standard input. */
  start(name: string, isHeld?: boolean): Promise<Child>;
  /** Stops the host with its pods. With `isForced`, it acts like a power cut. Otherwise its process has `millisMax` to exit. */
  stop(name: string, isForced: boolean, millisMax?: number): Promise<void>;
  /** @throws UserError if these hosts have no network of their own */
  setConnected(name: string, isConnected: boolean): Promise<void>;
  /** Mounts the sources again that the machine has replaced. Absent if the hosts have the machine's own files. */
  refreshMounts?(): Promise<MountState>;
  /** Reports whether the host accepts connections at `address`. */
  isListening(address: Address): Promise<boolean>;
  /** Reports whether the status of `node` can be from the present boot of its host. */
  isCurrent(node: Node): boolean;
  /** Called once the API works, before the agents call it. Rejects with ApiError or NetworkError. */
  prepareAgents(client: ApiClient): Promise<void>;
  /** Calls `use` with an address of this machine that leads to the Service's first port through `agent`. */
  withService<T>(
    agent: AgentConfig,
    service: Service['spec'],
    use: (address: Address) => Promise<T>,
  ): Promise<T>;
  /** Runs the background tasks until `signal` aborts. */
  run(access: ClusterAccess, signal: AbortSignal): Promise<void>;
  /** Releases everything else, once all hosts have stopped. */
  close(): Promise<void>;
}

export function roleOf(name: string): 'server' | 'agent' {
  return name.startsWith('agent') ? 'agent' : 'server';
}
