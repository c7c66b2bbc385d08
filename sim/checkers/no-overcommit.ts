import { mustParseQuantity } from '../../src/api/formats/quantity.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

/** Resource amounts in nano-units, so that sums are exact. */
type Amounts = ReadonlyMap<string, bigint>;

interface BoundPod {
  readonly name: string;
  readonly requests: Amounts;
}

/**
 * Checks, whenever a pod is bound, that the requests of all non-terminal pods on its node do not exceed the
 * node's allocatable resources. Each pod counts as one of the `pods` resource.
 */
export class NoOvercommit implements Checker {
  readonly name = 'no-overcommit';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #allocatable = new Map<string, Amounts>();
  /** Bound pods, keyed by node and then by UID. */
  readonly #bound = new Map<string, Map<string, BoundPod>>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'object-changed') return undefined;
    const { object, change } = observation;
    if (object.kind === 'Node') {
      const { metadata, status } = object as Node;
      if (change === 'DELETED') this.#allocatable.delete(metadata.name);
      else this.#allocatable.set(metadata.name, amountsOf(status?.allocatable));
      return undefined;
    }
    if (object.kind !== 'Pod') return undefined;
    const { metadata, spec, status } = object as Pod;
    const isTerminal = status?.phase === 'Succeeded' || status?.phase === 'Failed';
    const node = spec.nodeName ?? '';
    if (node === '') return undefined;
    const podsOnNode = this.#bound.get(node) ?? new Map<string, BoundPod>();
    this.#bound.set(node, podsOnNode);
    if (change === 'DELETED' || isTerminal) {
      podsOnNode.delete(metadata.uid);
      return undefined;
    }
    if (podsOnNode.has(metadata.uid)) return undefined;
    const name = `${metadata.namespace}/${metadata.name}`;
    const added = { name, requests: requestsOf(object as Pod) };
    podsOnNode.set(metadata.uid, added);
    const message = this.#check(added, node, [...podsOnNode.values()]);
    return message === undefined
      ? undefined
      : { checker: this.name, atMillis: observation.atMillis, message };
  }

  finish(): undefined {
    return undefined;
  }

  #check(added: BoundPod, node: string, podsOnNode: readonly BoundPod[]): string | undefined {
    const allocatable = this.#allocatable.get(node);
    // A client may bind a pod to a node that does not exist.
    if (allocatable === undefined) return undefined;
    for (const [resource, limit] of allocatable) {
      if (added.requests.get(resource) === undefined) continue;
      const requested = podsOnNode.reduce((sum, { requests }) => sum + (requests.get(resource) ?? 0n), 0n);
      if (requested <= limit) continue;
      return `${added.name} was bound to ${node}, whose ${podsOnNode.length} pods then request ${units(requested)} of ${resource}, but only ${units(limit)} is allocatable`;
    }
    return undefined;
  }
}

const nanosPerUnit = 1_000_000_000n;

function amountsOf(list: Readonly<Record<string, string>> = {}): Amounts {
  return new Map(Object.entries(list).map(([name, text]) => [name, mustParseQuantity(text).nanos]));
}

/**
 * Sums the requests of all containers. Init containers are ignored, because in these clusters they never
 * request more.
 */
function requestsOf({ spec }: Pod): Amounts {
  const sums = new Map<string, bigint>([['pods', nanosPerUnit]]);
  for (const { resources } of spec.containers) {
    for (const [name, nanos] of amountsOf(resources?.requests))
      sums.set(name, (sums.get(name) ?? 0n) + nanos);
  }
  return sums;
}

function units(nanos: bigint): string {
  return String(Number(nanos) / Number(nanosPerUnit));
}
