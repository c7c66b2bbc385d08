import type { Pod } from '../../../src/api/types/pod.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/** Checks that a pod's spec.nodeName never changes once it is set. */
export class NoDoubleBind implements Checker {
  readonly name = 'no-double-bind';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  exercised = false;
  readonly #nodes = new Map<string, string>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'object-changed' || observation.object.kind !== 'Pod') return undefined;
    const { metadata, spec } = observation.object as Pod;
    if (observation.change === 'DELETED') {
      this.#nodes.delete(metadata.uid);
      return undefined;
    }
    const bound = this.#nodes.get(metadata.uid);
    if (spec.nodeName !== undefined && spec.nodeName !== '') this.#nodes.set(metadata.uid, spec.nodeName);
    this.exercised ||= bound !== undefined;
    if (bound === undefined || bound === spec.nodeName) return undefined;
    const message = `pod ${metadata.namespace}/${metadata.name} was bound to ${bound} and is now on ${spec.nodeName ?? 'no node'}`;
    return {
      checker: this.name,
      atMillis: observation.atMillis,
      message,
      objects: [objectLabel(observation.object)],
    };
  }

  finish(): undefined {
    return undefined;
  }
}
