/**
 * Sends real requests to one Service. The simulator's tracker and diagnosis turn their results into a report.
 *
 * Invariants:
 * - Requests overlap, but the tracker receives their results in the order in which they were sent.
 * - A request is not counted if its own node fails before the result.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { services } from '../../../src/client/resources.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { PodEvidence } from '../../checks/availability/evidence.ts';
import { OutageTracker, type FailedRequest } from '../../checks/availability/outage-tracker.ts';
import { serviceReportOf, unsent } from '../../checks/availability/service-client.ts';
import { ServiceDiagnosis } from '../../checks/availability/service-diagnosis.ts';
import {
  everyMillisOf,
  testedPort,
  timeoutMillisOf,
  type ServiceTarget,
} from '../../checks/availability/service-workload.ts';
import type { ServiceReport } from '../../cluster/service-report.ts';
import type { EndpointIndex } from '../../cluster/traffic/endpoint-index.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { sendRequest } from './http-request.ts';

/** A request that takes longer is likely to fail. The endpoints are probed then, because they may recover before its timeout. */
const suspectMillis = 100;
/** Bounds the probes for one failed request. The outage of a larger Service is full if this many endpoints fail. */
const probesMax = 16;

export interface ClientSurroundings {
  readonly evidence: PodEvidence;
  readonly endpoints: EndpointIndex;
  /** Returns the nodes that have no fault of their own. */
  readonly clientNodes: () => readonly ClusterHost[];
}

export class LiveServiceClient {
  readonly tracker: OutageTracker;
  readonly #target: ServiceTarget;
  readonly #surroundings: ClientSurroundings;
  readonly #diagnosis: ServiceDiagnosis;
  /** The Service's last version, which outlives its deletion. */
  #service: Service | undefined;
  #port: ReturnType<typeof testedPort> | undefined;
  #lastFailure: FailedRequest | undefined;
  #recorded: Promise<void> = Promise.resolve();
  #sent = 0;

  constructor(target: ServiceTarget, surroundings: ClientSurroundings) {
    const entrance = { via: 'proxy', delayMillis: 0, port: target.port ?? target['main-port'] } as const;
    this.#target = target;
    this.#surroundings = surroundings;
    this.#diagnosis = new ServiceDiagnosis(() => this.#service!, surroundings.evidence, entrance);
    this.tracker = new OutageTracker(everyMillisOf(target), this.#diagnosis);
  }

  /** Sends one request, and resolves when its result and all earlier ones have been recorded. */
  sample(sentMillis: number): Promise<void> {
    const { name, namespace = 'default', port, 'main-port': mainPort } = this.#target;
    const { evidence, clientNodes } = this.#surroundings;
    const service = (this.#service = evidence.state.get(services, namespace, name) ?? this.#service);
    if (service === undefined) return this.#recorded;
    this.#port = testedPort(service, port ?? service.spec.ports?.find((one) => one.port === mainPort)?.port);
    const nodes = clientNodes();
    const node = nodes[this.#sent++ % nodes.length];
    const result =
      this.#port.ok && node ? this.#send(node, service, this.#port.value, sentMillis) : unsent(sentMillis);
    return (this.#recorded = Promise.all([result, this.#recorded]).then(([failure]) => {
      if (failure === undefined) return this.tracker.succeeded(sentMillis);
      if (node !== undefined && !clientNodes().includes(node)) return;
      this.#lastFailure = failure;
      this.tracker.failed(failure);
    }));
  }

  finish(): ServiceReport {
    return serviceReportOf(this.#target, this.tracker, this.#port, () =>
      this.#diagnosis.neverAnswered(this.#lastFailure),
    );
  }

  async #send(
    node: ClusterHost,
    service: Service,
    port: ServicePort,
    sentMillis: number,
  ): Promise<FailedRequest | undefined> {
    const send = (to: Address): Promise<string | undefined> =>
      sendRequest(node.machine.sockets, to, timeoutMillisOf(this.#target));
    const endpoints = this.#surroundings.endpoints
      .published(service, port)
      .map((endpoint): Address => ({ host: endpoint.ip, port: endpoint.port }));
    const { clusterIP = 'None' } = service.spec;
    const address =
      clusterIP === 'None' ? endpoints[this.#sent % endpoints.length] : { host: clusterIP, port: port.port };
    if (address === undefined) return unsent(sentMillis);
    const request = send(address);
    if ((await Promise.race([request, sleep(suspectMillis, 'pending')])) === undefined) return undefined;
    // The proxy does not reveal which endpoint it chose, so each one gets a request of its own.
    const probed = node.hasPower ? endpoints.slice(0, probesMax) : [];
    const [error, ...results] = await Promise.all([request, ...probed.map(send)]);
    if (error === undefined) return undefined;
    // The only endpoint has failed the request, even if it has recovered since.
    const tried = probed
      .filter((_, i) => results[i] !== undefined || probed.length === 1)
      .map(({ host }) => host);
    const inRotation = probed.map(({ host }) => host);
    return { sentMillis, error, tried, inRotation, isPartial: tried.length < probed.length };
  }
}
