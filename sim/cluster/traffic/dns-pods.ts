import { isPodReady } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { services } from '../../../src/client/resources.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { workloadOf } from '../pod-owner.ts';
import { connectionDenial } from './network-policies.ts';
import { dnsDown, deniedByPolicy, type RequestFailure } from './request-failures.ts';
import type { ServiceNetwork } from './service-network.ts';

export const dnsService = { namespace: 'kube-system', name: 'kube-dns' } as const;
export const dnsServiceKey = `${dnsService.namespace}/${dnsService.name}`;

const dnsPort = 53;

/** Receives the round trip of a lookup that has succeeded. */
export type LookupTimer = (millis: number) => void;

/**
 * Sends name lookups to the pods of the Service kube-dns, if the manifests have them. Resolvers retry, so one pod that
 * responds suffices. Nothing is cached.
 */
export class DnsPods {
  readonly #network: ServiceNetwork;
  /** Stays set if the Service or its pods are deleted. */
  #isInstalled = false;
  /** The Service's first address. Kubelets are configured with it, so pods never learn of another. */
  #address: string | undefined;

  constructor(network: ServiceNetwork) {
    this.#network = network;
  }

  lookUp(caller: RunningContainer, timeoutMillis: number, took?: LookupTimer): RequestFailure | undefined {
    const network = this.#network;
    const service = network.state.get(services, dnsService.namespace, dnsService.name);
    if (service === undefined && !this.#isInstalled) return undefined;
    const client = network.podOf(caller);
    const { dnsPolicy, dnsConfig } = client.spec;
    const hasOwnServers =
      dnsPolicy === 'None' && !dnsConfig?.nameservers?.includes(service?.spec.clusterIP ?? '');
    if (hasOwnServers || !usesClusterDns(client)) return undefined;
    if (service === undefined)
      return dnsDown(workloadOf(client, network.state), dnsServiceKey, 'was deleted');
    this.#address ??= service.spec.clusterIP;
    if (network.isWritten && service.spec.clusterIP !== this.#address) {
      const problem = `no longer had the address ${this.#address}, which every resolv.conf names`;
      return dnsDown(workloadOf(client, network.state), dnsServiceKey, problem);
    }
    const failure = this.#query(service, caller, timeoutMillis, took);
    // With inferred behaviour, pods that have never served may only lack something that a real cluster has.
    this.#isInstalled ||= failure === undefined || (!network.infers && network.hasWorkload(service));
    return this.#isInstalled ? failure : undefined;
  }

  #query(
    service: Service,
    caller: RunningContainer,
    timeoutMillis: number,
    took?: LookupTimer,
  ): RequestFailure | undefined {
    const network = this.#network;
    const { state, world, endpoints } = network;
    const client = network.podOf(caller);
    const host = world.host(caller.facts.node);
    const port = service.spec.ports?.find((one) => one.port === dnsPort);
    if (port === undefined)
      return dnsDown(workloadOf(client, state), dnsServiceKey, `had no port ${dnsPort}`);
    const targetPort = typeof port.targetPort === 'number' ? port.targetPort : dnsPort;
    // A simulated proxy has rules only for TCP ports.
    const addresses =
      host.serviceRules.find(service.spec.clusterIP ?? '', dnsPort)?.endpoints.map(({ ip }) => ip) ??
      endpoints
        .members(service)
        .filter(isPodReady)
        .map(({ status }) => status?.podIP ?? '');
    let denied: RequestFailure | undefined;
    for (const server of addresses.flatMap((ip) => network.containersAt(ip).filter(isFirstContainer))) {
      const millis = server.model?.serves() === false ? Infinity : network.delayMillis(host, client, server);
      if (millis > timeoutMillis) continue;
      const pod = network.podOf(server);
      const denial = connectionDenial(client, pod, targetPort, state, 'UDP');
      if (denial?.direction !== 'Ingress') return void took?.(millis);
      denied = deniedByPolicy(denial, client, pod, targetPort, state);
    }
    return denied ?? dnsDown(workloadOf(client, state), dnsServiceKey, 'did not respond');
  }
}

export function usesClusterDns({ spec: { dnsPolicy = 'ClusterFirst', hostNetwork } }: Pod): boolean {
  return dnsPolicy !== 'Default' && !(dnsPolicy === 'ClusterFirst' && hostNetwork === true);
}

function isFirstContainer({ pod, container }: RunningContainer): boolean {
  return pod.spec.containers[0]?.name === container.name;
}
