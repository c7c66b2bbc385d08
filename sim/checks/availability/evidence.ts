import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import type { DependencyCalls } from '../../cluster/traffic/dependency-calls.ts';
import type { Requests } from '../../cluster/traffic/requests.ts';
import type { ServiceNetwork } from '../../cluster/traffic/service-network.ts';
import type { NodeFaults } from './node-faults.ts';
import type { PodHistory } from './pod-history.ts';
import type { ServiceTarget } from './service-workload.ts';

/** Receives the objects through which a client's requests pass. A route or Gateway has only the parts that they use. */
export type PathObserver = (target: ServiceTarget, hops: readonly ApiObject[], hasAnswered: boolean) => void;

/** The sources from which an outage is explained. A real run has them too, but no models of containers. */
export interface PodEvidence {
  readonly state: ClusterState;
  readonly faults: Pick<NodeFaults, 'since' | 'allImpairedMillis'>;
  readonly behaviours: readonly Behaviour[];
  readonly history: PodHistory;
  readonly network: Pick<ServiceNetwork, 'containers' | 'containersAt'> & {
    readonly isWritten?: boolean;
    hasFaultyDisk?(node: string): boolean;
    readonly world: { readonly now: number };
  };
  readonly calls: Pick<DependencyCalls, 'check'>;
}

/** The sources from which a simulated application is measured. */
export interface Evidence extends PodEvidence {
  readonly faults: NodeFaults;
  readonly network: ServiceNetwork;
  readonly calls: DependencyCalls;
  readonly requests: Requests;
  readonly onPath?: PathObserver | undefined;
}
