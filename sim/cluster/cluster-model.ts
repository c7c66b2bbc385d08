import type { Timing } from '../../src/cluster/timing.ts';
import type { ServiceRules } from '../network/service-rules.ts';
import type { Behaviour } from './containers/behaviour.ts';

/** What convergence depends on besides the objects and the containers. */
export interface ClusterModel {
  readonly timing: Timing;
  readonly behaviours: readonly Behaviour[];
  serviceRulesOf(node: string): Pick<ServiceRules, 'find'>;
}
