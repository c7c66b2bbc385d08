import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import type { Host } from '../../engine/host.ts';
import type { Evidence } from './evidence.ts';
import { callerNodes, isOutside, type ServiceTarget } from './service-workload.ts';

export function isNodeLocal({ spec }: Service): boolean {
  return spec.internalTrafficPolicy === 'Local' && spec.clusterIP !== 'None';
}

/** The nodes on which the callers of one client run. They stay there, whatever happens to the Service. */
export class Callers {
  readonly #target: ServiceTarget;
  readonly #evidence: Evidence;
  /** The nodes on which a Service with `internalTrafficPolicy: Local` has had an endpoint. */
  readonly #served = new Set<Host>();

  constructor(target: ServiceTarget, evidence: Evidence) {
    this.#target = target;
    this.#evidence = evidence;
  }

  /** For an outside client, returns the nodes that its load balancer can use. */
  nodes(service: Service, port: ServicePort, firstAnswerMillis: number): readonly Host[] {
    const { faults, state, history, network } = this.#evidence;
    const healthy = faults.clientNodes(
      this.#target.nodes && ((running) => callerNodes(this.#target, running, state)),
    );
    if (isOutside(this.#target) || !isNodeLocal(service)) return healthy;
    for (const node of healthy) if (this.hasEndpoint(node, service, port)) this.#served.add(node);
    if (healthy.every((node) => this.#served.has(node))) return healthy;
    // Callers begin when the first pod of their node is up. `sim test` does not know on which nodes they run.
    const starting = new Set(
      history
        .selectedBy(service)
        .filter(
          ({ createdMillis, deletedMillis }) =>
            createdMillis < firstAnswerMillis && deletedMillis === undefined,
        )
        .map(({ pod }) => pod.spec.nodeName),
    );
    const begun = healthy.filter(
      (node) => this.#served.has(node) || (network.isWritten && !starting.has(node.name)),
    );
    return begun.length > 0 ? begun : healthy;
  }

  hasEndpoint({ serviceRules }: Host, { spec: { clusterIP = '' } }: Service, { port }: ServicePort): boolean {
    return (serviceRules.find(clusterIP, port)?.endpoints.length ?? 0) > 0;
  }
}
