import type { Http } from '../../../src/platform/http.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import { SimulatedHttp } from '../../engine/network/simulated-http.ts';
import { NodeFaults } from './node-faults.ts';
import { PodHistory } from './pod-history.ts';
import { ServiceClient } from './service-client.ts';
import type { ServiceReport } from '../../cluster/service-report.ts';
import type { ServiceTarget } from './service-workload.ts';

/** The `service` workload of a run. */
export class ServiceClients {
  /** Must observe the run's facts. */
  readonly history = new PodHistory();
  readonly #targets: readonly ServiceTarget[];
  #clients: readonly ServiceClient[] = [];

  constructor(targets: readonly ServiceTarget[]) {
    this.#targets = targets;
  }

  start(world: World, nodes: readonly Host[], state: ClusterState): void {
    const connections = new Map<Host, Http>();
    const httpOf = (node: Host): Http => {
      // The incarnation survives a power loss, so that its requests time out and can be discarded.
      const http =
        connections.get(node) ??
        new SimulatedHttp(node.newIncarnation(`${node.name} service client`), node, world.fabric);
      connections.set(node, http);
      return http;
    };
    const context = { world, state, faults: new NodeFaults(world, nodes), history: this.history, httpOf };
    this.#clients = this.#targets.map((target) => new ServiceClient(target, context));
    for (const client of this.#clients) client.start();
  }

  finish(): readonly ServiceReport[] {
    return this.#clients.map((client) => client.finish());
  }
}
