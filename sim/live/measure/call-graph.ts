/** Turns the connections of pods into the calls of workloads to Services. */

import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { Connection } from './pod-traffic.ts';

export interface Edge {
  /** The IDs of the workloads. */
  readonly caller: string;
  readonly callees: Set<string>;
  readonly service: Service;
  /** The port of the Service, unless it is headless. */
  readonly port: number | undefined;
  readonly podPorts: Set<number>;
}

export interface PodOwner {
  readonly pod: Pod;
  readonly id: string;
}

const dnsPort = 53;

export class CallGraph {
  /** By workload, the calls that no behaviour can describe. */
  readonly others = new Map<string, Set<string>>();
  readonly #edges = new Map<string, Edge>();

  get edges(): readonly Edge[] {
    return [...this.#edges].toSorted(([a], [b]) => a.localeCompare(b)).map(([, edge]) => edge);
  }

  /** `owners` has the pod that last had each address. */
  add(
    connections: readonly Connection[],
    owners: ReadonlyMap<string, PodOwner>,
    services: readonly Service[],
  ): void {
    for (const { from, dialed, dialedPort, to, port } of connections) {
      const [caller, callee] = [owners.get(from), owners.get(to)];
      if (caller === undefined || (callee === undefined && port === dnsPort)) continue;
      const named = services.find(({ spec }) => spec.clusterIP === dialed);
      const selecting = callee === undefined ? [] : services.filter((one) => selects(one, callee.pod));
      const service = named ?? selecting.find(({ spec }) => spec.clusterIP === 'None') ?? selecting[0];
      if (callee?.id === caller.id)
        this.#addOther(caller.id, 'its own pods, so its replication, failover and quorum are unknown');
      else if (callee === undefined || service === undefined)
        this.#addOther(
          caller.id,
          named
            ? `Service ${named.metadata.name}, which has no pods`
            : `${callee?.id ?? dialed} on port ${port}, without a Service`,
        );
      else {
        const edge = { caller: caller.id, service, port: named && dialedPort };
        const key = `${edge.caller} ${service.metadata.namespace}/${service.metadata.name} ${edge.port}`;
        const known = this.#edges.getOrInsertComputed(key, () => ({
          ...edge,
          callees: new Set(),
          podPorts: new Set(),
        }));
        known.callees.add(callee.id);
        known.podPorts.add(port);
      }
    }
  }

  /** Returns the workloads that the calls of `first` can reach, including those. */
  reach(first: readonly string[]): ReadonlySet<string> {
    const reached = new Set(first);
    for (const id of reached)
      for (const edge of this.#edges.values())
        if (edge.caller === id) for (const callee of edge.callees) reached.add(callee);
    return reached;
  }

  #addOther(id: string, text: string): void {
    this.others.getOrInsertComputed(id, () => new Set<string>()).add(text);
  }
}
