import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { ipAddresses, services } from '../../../../src/client/resources.ts';
import { isKind, objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';

const portsPrefix = '/registry/ranges/servicenodeports/';

/** Checks that cluster IPs, node ports and pod IPs have one holder, and that no allocation leaks. */
export class UniqueAddresses implements Checker {
  readonly name = 'unique-addresses';
  readonly factTypes: readonly FactType[] = [
    'revision-applied',
    'object-changed',
    'container-handled',
    'tick',
  ];
  exercised = false;
  /** The label of each address's holder. */
  readonly #holders = new Map<string, string>();
  /** The addresses of Services that the store records as allocated. */
  readonly #allocated = new Set<string>();
  /** The addresses whose holder or allocation has changed since the last tick. */
  readonly #changed = new Set<string>();
  /** By node and IP, the process that was last started with it. */
  readonly #podIps = new Map<string, { readonly podUid: string; readonly pid: number }>();
  /** The node ports that another API server has allocated in its own way. */
  readonly #foreignPorts: readonly number[];

  constructor(foreignPorts: readonly number[] = []) {
    this.#foreignPorts = foreignPorts;
  }

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    const message = this.#check(observation, state);
    return message === undefined
      ? undefined
      : { checker: this.name, atMillis: observation.atMillis, message };
  }

  #check(fact: Observation, state: ClusterState): string | undefined {
    if (fact.type === 'object-changed') return this.#objectChanged(fact);
    if (fact.type === 'tick') return this.#checkAllocations();
    if (fact.type === 'revision-applied') {
      for (const { type, kv } of fact.events)
        if (kv.key.startsWith(portsPrefix))
          this.#allocate(`node port ${kv.key.slice(portsPrefix.length)}`, type === 'put');
    } else if (fact.type === 'container-handled' && fact.action === 'start' && fact.podIp !== undefined) {
      const { node, podUid, pod } = fact.process;
      const last = this.#podIps.get(`${node} ${fact.podIp}`);
      this.#podIps.set(`${node} ${fact.podIp}`, fact.process);
      const other = last && state.containers(last.podUid).find(({ pid }) => pid === last.pid);
      if (other !== undefined && other.podUid !== podUid)
        return `the pods ${other.pod} and ${pod} both run with the IP ${fact.podIp}`;
    }
    return undefined;
  }

  #objectChanged({ object, previous, change }: Observation & { type: 'object-changed' }): string | undefined {
    if (
      object.metadata.labels?.['ipaddress.kubernetes.io/managed-by'] === 'ipallocator.k8s.io' &&
      object.kind === ipAddresses.kind
    )
      this.#allocate(`cluster IP ${object.metadata.name}`, change !== 'DELETED');
    const before = previous === undefined ? [] : addressesOf(previous);
    const after = change === 'DELETED' ? [] : addressesOf(object);
    for (const address of before) this.#holders.delete(address);
    for (const address of after) {
      this.exercised = true;
      const label = objectLabel(object);
      const holder = this.#holders.get(address) ?? label;
      if (holder !== label) return `${holder} and ${label} both have the ${address}`;
      this.#holders.set(address, label);
    }
    if (isKind(object, services)) for (const address of [...before, ...after]) this.#changed.add(address);
    return undefined;
  }

  #allocate(address: string, isAllocated: boolean): void {
    this.#allocated[isAllocated ? 'add' : 'delete'](address);
    this.#changed.add(address);
  }

  /** A Service and its allocations change in one transaction, so they agree between any two. */
  #checkAllocations(): string | undefined {
    for (const port of this.#foreignPorts) this.#changed.delete(`node port ${port}`);
    const wrong = [...this.#changed].find(
      (address) => this.#holders.has(address) !== this.#allocated.has(address),
    );
    this.#changed.clear();
    if (wrong === undefined) return undefined;
    return this.#allocated.has(wrong)
      ? `the ${wrong} is allocated, but no Service has it`
      : `${this.#holders.get(wrong)} has the ${wrong}, which is not allocated`;
  }
}

function addressesOf(object: ApiObject): readonly string[] {
  if (!isKind(object, services) || object.spec.type === 'ExternalName') return [];
  const { clusterIPs = [], ports = [], healthCheckNodePort } = object.spec;
  return [
    ...clusterIPs.filter((ip) => ip !== 'None').map((ip) => `cluster IP ${ip}`),
    ...[healthCheckNodePort, ...ports.map(({ nodePort }) => nodePort)]
      .filter(Boolean)
      .map((port) => `node port ${port}`),
  ];
}
