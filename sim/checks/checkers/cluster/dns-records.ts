import { isSuspectEndpoint } from '../../../../src/api/services/suspect-addresses.ts';
import type { EndpointSlice, Service } from '../../../../src/api/types/service.ts';
import { serviceBlockDefault, serviceCidrDefault } from '../../../../src/cluster/settings.ts';
import { mapServiceAddress } from '../../../../src/proxy/service-address.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';

/** Checks each DNS response against the Services and EndpointSlices that its node has received. */
export class DnsRecords implements Checker {
  readonly name = 'dns-records';
  readonly factTypes: readonly FactType[] = ['dns-queried', 'dns-answered'];
  exercised = false;
  readonly #sentAt = new WeakMap<object, number>();

  observe(fact: Observation, { history }: ClusterState): Violation | undefined {
    if (fact.type === 'dns-queried') this.#sentAt.set(fact.query, fact.atMillis);
    if (fact.type !== 'dns-answered' || fact.addresses === undefined) return undefined;
    const { query, addresses, atMillis } = fact;
    const violation = (problem: string): Violation => ({
      checker: this.name,
      atMillis,
      message: `the DNS server on ${query.node} resolved ${query.service} ${problem}`,
    });
    const [ofServices, ofSlices] = ['services', 'endpointslices'].map((resource) =>
      history.positionsOf(`${query.node} kube-proxy ${resource}`).at(-1),
    );
    if (ofServices === undefined || ofSlices === undefined)
      return violation('before it had listed Services and EndpointSlices');
    if (Math.max(ofServices.atMillis, ofSlices.atMillis) >= this.#sentAt.get(query)!) return undefined;
    if (
      !history.isRetained('Service', ofServices.revision) ||
      !history.isRetained('EndpointSlice', ofSlices.revision)
    )
      return undefined;
    const [name, namespace] = query.service.split('.');
    const { spec } =
      history
        .versionsAt<Service>('Service', ofServices.revision)
        .map(({ object }) => object)
        .find(({ metadata }) => metadata.name === name && metadata.namespace === namespace) ?? {};
    if (spec?.type === 'ExternalName') return undefined;
    this.exercised = true;
    const ips =
      spec?.clusterIP === 'None'
        ? history
            .versionsAt<EndpointSlice>('EndpointSlice', ofSlices.revision)
            .filter(
              ({ object: { metadata } }) =>
                metadata.namespace === namespace && metadata.labels?.['kubernetes.io/service-name'] === name,
            )
            .flatMap(({ object }) =>
              (object.endpoints ?? []).filter((one) => !isSuspectEndpoint(object, one)),
            )
            .flatMap((endpoint) =>
              endpoint.conditions?.ready === false ? [] : endpoint.addresses.slice(0, 1),
            )
        : (spec?.clusterIPs ?? []).map((ip) =>
            mapServiceAddress(ip, serviceCidrDefault, serviceBlockDefault),
          );
    const expected = [...new Set(ips)]
      .filter((ip) => !ip.includes(':'))
      .toSorted()
      .join(' ');
    const actual = addresses.toSorted().join(' ');
    return actual === expected ? undefined : violation(`to [${actual}] instead of [${expected}]`);
  }
}
