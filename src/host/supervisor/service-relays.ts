/**
 * Relays the node ports, load balancers and published host ports of a cluster in namespaces to this machine.
 *
 * A port keeps its number on the loopback if possible. It is bound to another address only if `--publish` names one.
 * A bound port keeps its address for as long as its Service has it, even if the preferred one becomes free.
 */

import { isPodReady } from '../../api/pods/state.ts';
import { byService } from '../../api/services/endpoint-slices.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { EventRecorder } from '../../client/event-recorder.ts';
import { keyOf } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import { formatAddress } from '../../cluster/address.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { findWantedPorts, portsOfPod, type NodeAddressPort, type WantedPort } from './node-address-ports.ts';
import type { PortRelay } from './port-relay.ts';
import type { Publication } from './publications.ts';

const portNouns = { NodePort: 'node port', LoadBalancer: 'load balancer port', HostPort: 'host port' };
/** Added to a port that needs root, so that 80 becomes 18080. Browsers refuse 10080, and Services often have 8080. */
const privilegedPortOffset = 18_000;
const privilegedPortMax = 1023;
/** How often a port that could not be bound is tried again, because no event reports that it is free. */
const retryMillis = 5000;

/** What the background tasks of a cluster use. */
export interface ClusterAccess {
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly print: (line: string) => void;
}

export interface RelayedPort extends NodeAddressPort {
  /** Where this machine listens, as HOST:PORT. */
  readonly address: string;
}

interface Nodes {
  /** The address of every node, by name. */
  readonly addresses: ReadonlyMap<string, string>;
  isReachable(name: string): boolean;
  createRelay(targets: () => readonly Address[]): PortRelay;
}

export class ServiceRelays {
  readonly #nodes: Nodes;
  readonly #publications: readonly Publication[];
  /** By the key of each port. `address` is undefined while the port cannot be bound. */
  readonly #relays = new Map<string, { wanted: WantedPort; relay: PortRelay; address: string | undefined }>();

  constructor(nodes: Nodes, publications: readonly Publication[]) {
    this.#nodes = nodes;
    this.#publications = publications;
  }

  get ports(): readonly RelayedPort[] {
    return [...this.#relays.values()].flatMap(({ wanted, address }) =>
      address ? { ...wanted.port, address } : [],
    );
  }

  resetConnectionsTo(host: string): void {
    for (const { relay } of this.#relays.values()) relay.resetConnectionsTo(host);
  }

  /** Follows the Services and the host ports until `signal` aborts, and then closes all ports. */
  async run({ platform, client, print }: ClusterAccess, signal: AbortSignal): Promise<void> {
    const services = createInformer(client, platform, resources.services);
    const slices = createInformer(client, platform, resources.endpointSlices);
    // A host port is relayed only if it is published.
    const pods = this.#publications.length > 0 ? createInformer(client, platform, resources.pods) : undefined;
    const listPods = (): readonly Pod[] => pods?.lister.list() ?? [];
    const events = new EventRecorder(platform, client, { component: 'drydock-local' });
    const nodesOf = ({ key, port: { service, type } }: WantedPort): readonly string[] => {
      const reachable = [...this.#nodes.addresses.keys()].filter((name) => this.#nodes.isReachable(name));
      if (type === 'HostPort') {
        const owners = listPods().filter((pod) => portsOfPod(pod).some((each) => each.key === key));
        const serving = owners.some(isPodReady) ? owners.filter(isPodReady) : owners;
        return reachable.filter((name) => serving.some(({ spec }) => spec.nodeName === name));
      }
      const found = services.lister.get(service);
      if (found?.spec.externalTrafficPolicy !== 'Local') return reachable;
      // The other nodes drop the traffic of such a Service.
      const endpoints = slices.lister
        .list()
        .filter((slice) => byService(slice).includes(service))
        .flatMap((slice) => slice.endpoints ?? [])
        .filter(({ conditions }) => conditions?.ready !== false);
      return reachable.filter((name) => endpoints.some(({ nodeName }) => nodeName === name));
    };
    const report: Report = (object, type, message) => {
      events.record(object, type, type === 'Normal' ? 'Relayed' : 'RelayFailed', message);
      print(`${object.kind === 'Pod' ? 'pod' : 'service'} ${keyOf(object)}: ${message}`);
    };
    let changed = new AbortController();
    const wake = (): void => changed.abort();
    services.addHandler({ added: wake, updated: wake, deleted: wake });
    const podChanged = (...versions: readonly Pod[]): void => {
      if (versions.some((pod) => portsOfPod(pod).length > 0)) wake();
    };
    pods?.addHandler({
      added: (pod) => podChanged(pod),
      updated: podChanged,
      deleted: (pod) => podChanged(pod),
    });
    signal.addEventListener('abort', wake, { once: true });
    const running = Promise.all([
      services.run(signal),
      slices.run(signal),
      pods?.run(signal),
      events.run(signal),
    ]);
    while (!signal.aborted) {
      changed = new AbortController();
      await this.#reconcile(
        findWantedPorts(services.lister.list(), listPods(), this.#publications),
        nodesOf,
        report,
      );
      await platform.clock.sleep(retryMillis, changed.signal);
    }
    await this.#reconcile([], nodesOf, report);
    await running;
  }

  async #reconcile(
    ports: readonly WantedPort[],
    nodesOf: (wanted: WantedPort) => readonly string[],
    report: Report,
  ): Promise<void> {
    const { addresses } = this.#nodes;
    const desired = new Map(ports.map((wanted) => [wanted.key, wanted]));
    for (const [key, { wanted, relay }] of this.#relays) {
      const { host, targetPort, publication } = desired.get(key) ?? {};
      if (host === wanted.host && targetPort === wanted.targetPort && publication === wanted.publication)
        continue;
      this.#relays.delete(key);
      await relay.close();
    }
    for (const wanted of ports) {
      const { key, object, port, targetPort } = wanted;
      const known = this.#relays.get(key);
      if (known?.address !== undefined) {
        known.wanted = wanted;
        continue;
      }
      const targets = (): Address[] =>
        nodesOf(wanted).map((name) => ({ host: addresses.get(name)!, port: targetPort }));
      const relay = known?.relay ?? this.#nodes.createRelay(targets);
      const { address, failure } = await this.#bind(relay, wanted);
      this.#relays.set(key, { wanted, relay, address });
      const subject = `${portNouns[port.type]} ${port.port}/${port.protocol}`;
      if (address !== undefined)
        report(object, 'Normal', `${subject} is at ${address}${failure ? ` (${failure})` : ''}`);
      else if (known === undefined)
        report(object, 'Warning', `failed to relay ${subject}, retrying: ${failure}`);
    }
  }

  /** `failure` is why the preferred address is unavailable. */
  async #bind(
    relay: PortRelay,
    { port: { port, protocol }, host, publication: published }: WantedPort,
  ): Promise<{ readonly address?: string; readonly failure: string | undefined }> {
    const automatic = [port, ...(port <= privilegedPortMax ? [port + privilegedPortOffset] : []), 0]
      .filter((each) => !this.#publications.some(({ listen }) => listen.port === each))
      .map((each) => ({ host, port: each }));
    let failure: string | undefined;
    for (const candidate of published === undefined ? automatic : [published.listen]) {
      try {
        return { address: formatAddress(await relay.listen(candidate, protocol)), failure };
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        const cause = { EACCES: 'needs root', EADDRINUSE: 'is in use' }[error.code as string];
        failure ??= cause === undefined ? error.message : `${formatAddress(candidate)} ${cause}`;
      }
    }
    return { failure };
  }
}

type Report = (object: WantedPort['object'], type: 'Normal' | 'Warning', message: string) => void;
