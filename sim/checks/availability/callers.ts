/** The callers of one client inside the cluster: on which nodes they run, and which of those get no response. */

import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import type { Host } from '../../engine/host.ts';
import type { Evidence } from './evidence.ts';
import type { FailedRequest, OutageTracker } from './outage-tracker.ts';
import { callerNodes, isOutside, type ServiceTarget } from './service-workload.ts';

/** A failure is compared with requests from at most this many other nodes. */
const otherNodesMax = 3;

export function isNodeLocal({ spec }: Service): boolean {
  return spec.internalTrafficPolicy === 'Local' && spec.clusterIP !== 'None';
}

interface Client {
  readonly tracker: OutageTracker;
  /** Returns the Service and the port that the client tests, if there are any. */
  tested(): readonly [Service, ServicePort] | undefined;
  /** Sends a request from a node to every endpoint, without counting it. If none responds, it returns a function that describes the failure. */
  probe(node: Host): (() => FailedRequest) | undefined;
}

/** Callers stay on their nodes, whatever happens to the Service. */
export class Callers {
  readonly #target: ServiceTarget;
  readonly #evidence: Evidence;
  readonly #client: Client;
  /** The nodes on which a Service with `internalTrafficPolicy: Local` has had an endpoint. */
  readonly #served = new Set<Host>();

  constructor(target: ServiceTarget, evidence: Evidence, client: Client) {
    this.#target = target;
    this.#evidence = evidence;
    this.#client = client;
  }

  /** For an outside client, these are the nodes that its load balancer can use. */
  get nodes(): readonly Host[] {
    const { faults, state, history, network } = this.#evidence;
    const healthy = faults.clientNodes(
      this.#target.nodes && ((running) => callerNodes(this.#target, running, state)),
    );
    const service = this.#localService;
    if (service === undefined) return healthy;
    for (const node of healthy) if (this.#hasEndpoint(node)) this.#served.add(node);
    if (healthy.every((node) => this.#served.has(node))) return healthy;
    // Callers begin when the first pod of their node is up. `sim test` does not know on which nodes they run.
    const { firstAnswerMillis = Infinity } = this.#client.tracker;
    const starting = history
      .selectedBy(service)
      .filter(
        ({ createdMillis, deletedMillis }) =>
          createdMillis < firstAnswerMillis && deletedMillis === undefined,
      );
    const begun = healthy.filter(
      (node) =>
        this.#served.has(node) ||
        (network.isWritten && !starting.some(({ pod }) => pod.spec.nodeName === node.name)),
    );
    return begun.length > 0 ? begun : healthy;
  }

  /** Begins the outage of each node without a local endpoint, because in a large cluster its next request comes late. */
  findCutOff(): void {
    const { tracker, probe } = this.#client;
    if (!tracker.hasAnswer || this.#localService === undefined) return;
    for (const node of this.nodes) {
      if (tracker.cutOffNodes.includes(node.name) || this.#hasEndpoint(node)) continue;
      const request = probe(node)?.();
      if (request?.cutOffNode !== undefined) tracker.disconnected(request);
    }
  }

  /** Ends the outage of each node that gets a response again, or that has no callers any more. */
  findReconnected(nowMillis: number): void {
    const { tracker, probe } = this.#client;
    for (const name of tracker.cutOffNodes) {
      const node = this.nodes.find((one) => one.name === name);
      if (node === undefined || probe(node) === undefined) tracker.reconnected(name, nowMillis);
    }
  }

  /** Reports whether the callers on another node get a response. Those beside an endpoint are the most likely to. */
  respondElsewhere(host: Host, endpoints: readonly ProxyEndpoint[]): boolean {
    const serving = new Set(
      endpoints.map(({ ip }) => this.#evidence.network.containersAt(ip)[0]?.facts.node),
    );
    return this.nodes
      .filter((node) => node !== host)
      .toSorted((a, b) => Number(serving.has(b.name)) - Number(serving.has(a.name)))
      .slice(0, otherNodesMax)
      .some((node) => this.#client.probe(node) === undefined);
  }

  get #localService(): Service | undefined {
    const [service] = this.#client.tested() ?? [];
    return service !== undefined && !isOutside(this.#target) && isNodeLocal(service) ? service : undefined;
  }

  #hasEndpoint({ serviceRules }: Host): boolean {
    const [{ spec }, { port }] = this.#client.tested()!;
    return (serviceRules.find(spec.clusterIP ?? '', port)?.endpoints.length ?? 0) > 0;
  }
}
