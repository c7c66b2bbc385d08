import { expect, it } from 'vitest';

import { topology } from '../../../../src/scheduler/jobs/policies/topology.ts';
import type { Candidate, JobInfo } from '../../../../src/scheduler/jobs/queue-policy.ts';

/** A node's name is its zone, its rack and a number. Both zones have a rack named 1. */
const rooms = { a11: 2, a12: 2, a13: 2, a21: 4, a22: 3, b11: 4, b12: 4, b13: 1 };
const candidates = Object.entries(rooms).map(([name, room]) => ({
  node: { name, labels: { 'topology.kubernetes.io/zone': name[0], 'drydock.dev/rack': name[1] } },
  room,
})) as unknown as Candidate[];

it.each([
  [3, 'none', 'a22×3'],
  [6, 'none', 'a21×4 a22×2'],
  [9, 'none', 'b11×4 b12×4 b13×1'],
  [10, 'none', 'a21×4 a22×3 a11×2 a12×1'],
  [14, 'none', 'a21×4 a22×3 a11×2 a12×2 a13×2 b13×1'],
  [4, 'node', 'a21×4'],
  [5, 'node', undefined],
  [10, 'rack', undefined],
  [10, 'drydock.dev/rack', undefined],
  [14, 'zone', undefined],
])('topology places %i pods with required=%s as %s', (podCount, required, expected) => {
  const placement = topology.create({ ...topology.parameters, required }).place!(
    { podCount } as JobInfo,
    candidates,
  );
  expect(placement?.map((part) => `${part.node}×${part.podCount}`).join(' ')).toBe(expected);
});
