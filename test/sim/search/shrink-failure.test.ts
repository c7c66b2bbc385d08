import { describe, expect, it } from 'vitest';

import { durationMillis } from '../../../sim/cluster/input/schema.ts';
import { shrinkFailure } from '../../../sim/runner/shrink-failure.ts';

const timeline = [
  { at: '+1s', scale: { deployment: 'web', replicas: 3 } },
  { at: '+1s', cordon: 'agent-2' },
  { at: '+1s', crash: 'agent-1' },
];
const original = { name: 'own', cluster: { servers: 1, agents: 2 }, timeline, expect: {}, duration: '250ms' };

/** Shrinks with a model in which the assertion needs the `scale` step, and is broken by the crash. */
async function shrunkTimeline(withoutScale: string) {
  const run = ({ timeline: steps }) => {
    const has = (action) => steps.some((step) => action in step);
    const messages = has('scale') ? (has('crash') ? ['is false'] : []) : [withoutScale];
    return Promise.resolve({ seed: 1, violations: messages.map((message) => ({ checker: 'own', message })) });
  };
  return (await shrinkFailure(original, run, 100)).scenario.timeline;
}

describe('shrinking the failure of an assertion', () => {
  it('does not turn a condition that stopped holding into one that never held', async () => {
    expect(await shrunkTimeline('never held: is false')).toEqual([timeline[0], timeline[2]]);
  });

  it('keeps the step that asks for the expected state', async () => {
    expect(await shrunkTimeline('is false')).toEqual([timeline[0], timeline[2]]);
  });
});

it.each([
  ['60s', []],
  ['1s', [{ at: '+60s', cordon: 'agent-2' }]],
])('keeps both outages that a share needs, in a run of %s with the steps %j', async (duration, last) => {
  const run = ({ timeline: steps, duration: given }) => {
    const millis = Math.max(durationMillis(given), ...steps.map(({ at }) => durationMillis(at.slice(1))));
    const outageMillis = 4000 * steps.filter((step) => 'crash' in step).length;
    const violations = outageMillis > 0.1 * millis ? [{ checker: 'availability', message: '' }] : [];
    return Promise.resolve({
      seed: 1,
      services: [{ status: 'measured', requests: millis / 100 }],
      violations,
    });
  };
  const steps = [timeline[1], timeline[2], { at: '+1s', crash: 'agent-2' }, ...last];
  const { scenario } = await shrinkFailure({ ...original, timeline: steps, duration }, run, 100);
  expect(scenario).toMatchObject({ timeline: steps.slice(1), duration });
});
