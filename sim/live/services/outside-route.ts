/**
 * Where a client on the host `outside` sends its requests. The cluster's load balancer and ingress controller do the rest.
 *
 * Invariants:
 * - The client keeps the URL and the port of its first response.
 * - It uses the addresses that the Service has last published. Like a cloud's health check, it avoids faulty nodes.
 */

import type { Service } from '../../../src/api/types/service.ts';
import { services } from '../../../src/client/resources.ts';
import type { Address } from '../../../src/platform/network.ts';
import { listRoutes } from '../../checks/availability/ingress-backends.ts';
import { listWorkloads } from '../../checks/availability/ingress-controllers.ts';
import { leadsTo, rulesOf, urlOf, type Url } from '../../checks/availability/route-rules.ts';
import { testedPort, type ServiceTarget } from '../../checks/availability/service-workload.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { findEntrance } from '../../scenario/real-entrance.ts';
import type { ClusterHost } from '../cluster-host.ts';

export class OutsideRoute {
  url: Url | undefined;
  readonly #target: ServiceTarget;
  readonly #state: ClusterState;
  #entrance: Service | undefined;
  #published: readonly string[] = [];

  constructor(target: ServiceTarget, state: ClusterState) {
    this.#target = target;
    this.#state = state;
  }

  /** The path is still being deployed until the Service `hasAnswered`. */
  refresh(hasAnswered: boolean): void {
    const state = this.#state;
    const { via, host, path } = this.#target;
    if (!hasAnswered) {
      const found = findEntrance(this.#target, [...listWorkloads(state), ...state.list(services)]);
      this.#entrance = found.ok ? found.value : undefined;
      const first = (via === 'ingress' ? listRoutes(state).flatMap(rulesOf) : [])
        .filter((rule) => leadsTo(rule, this.#target))
        .map(urlOf)
        .find((url) => url.host === (host ?? url.host));
      this.url = { host: host ?? first?.host ?? '', path: path ?? first?.path ?? '/' };
    }
    const current =
      this.#entrance && state.get(services, this.#entrance.metadata.namespace, this.#entrance.metadata.name);
    const addresses = current?.status?.loadBalancer?.ingress?.flatMap(({ ip }) => ip ?? []) ?? [];
    if (addresses.length > 0) this.#published = addresses;
  }

  /** Returns the address for the request with the number `turn`. `nodes` have no fault of their own. */
  choose(nodes: readonly ClusterHost[], turn: number): Address | undefined {
    const entrance = this.#entrance;
    const tested =
      entrance && testedPort(entrance, this.#target.via === 'ingress' ? undefined : this.#target.port);
    if (tested?.ok !== true) return undefined;
    const isNodePort = entrance!.spec.type === 'NodePort';
    const healthy = nodes
      .map(({ machine }) => machine.address)
      .filter((one) => isNodePort || this.#published.includes(one));
    const hosts = healthy.length > 0 ? healthy : this.#published;
    const host = hosts[turn % hosts.length];
    return host === undefined
      ? undefined
      : { host, port: isNodePort ? tested.value.nodePort! : tested.value.port };
  }
}
