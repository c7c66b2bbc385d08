/** What users and other controllers do to an object of any kind. */

import type { JsonMap } from '../../../../src/api/formats/json.ts';
import type { Resource } from '../../../../src/api/meta/resource.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import type { Deletion } from '../plan.ts';
import { findPath } from './fields.ts';
import { holdFinalizer } from './vocabulary.ts';

/** The strategic merge patches that add and remove a finalizer, and keep the others. */
export const hold = { metadata: { finalizers: [holdFinalizer] } };
export function release(finalizers = [holdFinalizer]): JsonMap {
  return { metadata: { '$deleteFromPrimitiveList/finalizers': finalizers } };
}

export function drawDeletion(random: RandomStream): Deletion {
  return {
    ...(random.chance(0.5) && { gracePeriodSeconds: random.pick([0, 0, 0, 1, 60]) }),
    ...(random.chance(0.5) && {
      propagationPolicy: random.pick(['Background', 'Foreground', 'Orphan'] as const),
    }),
  };
}

/** Returns a strategic merge patch with which another controller records something of its own. */
export function drawForeignWrite(random: RandomStream, { schema }: Resource): JsonMap {
  const note = { 'example.com/note': random.pick(['a', 'b', null]) };
  if (findPath(schema, 'status.conditions') === undefined || random.chance(0.6))
    return { metadata: { [random.pick(['labels', 'annotations'])]: note } };
  const condition = {
    type: 'example.com/Checked',
    reason: 'Checked',
    lastTransitionTime: '2020-01-01T00:00:00Z',
  };
  return { status: { conditions: [{ ...condition, status: random.pick(['True', 'False']) }] } };
}
