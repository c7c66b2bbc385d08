import type { Pod } from '../../../src/api/types/pod.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

export class NoDoubleBind implements Checker {
  readonly name = 'no-double-bind';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  exercised = false;

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'object-changed' || observation.object.kind !== 'Pod') return undefined;
    const { metadata, spec } = observation.object as Pod;
    const previous = observation.previous as Pod | undefined;
    const bound = previous?.metadata.uid === metadata.uid ? previous.spec.nodeName : undefined;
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
}
