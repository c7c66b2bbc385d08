import type { Timing } from '../../src/cluster/timing.ts';
import type { ServiceRules } from '../engine/network/service-rules.ts';
import type { Behaviour } from './containers/behaviour.ts';

/** The data directory of a simulated agent. */
export const agentDirectory = '/var/lib/drydock/agent';

/** What convergence depends on besides the objects and the containers. */
export interface ClusterModel {
  readonly timing: Timing;
  readonly behaviours: readonly Behaviour[];
  /** Whether the scheduling policy may hold or preempt pods by rules of its own. */
  readonly hasOwnSchedulingRules: boolean;
  /** In a component's run: the CA, the pod CIDRs that nodes can get by IP family, and the ports that servers use. */
  readonly rootCa?: string;
  readonly nodeCidrs?: readonly (readonly string[])[];
  readonly reservedPorts?: ReadonlyMap<string, string>;
  serviceRulesOf(node: string): Pick<ServiceRules, 'find'>;
}
