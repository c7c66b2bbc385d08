import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { equalJson } from '../../../src/api/formats/json.ts';
import { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { requires } from '../../requirements.ts';
import { unexplained } from '../known-differences.ts';
import { runHistory, type StepResult } from './history.ts';
import { known } from './known-differences.ts';
import { templates } from './templates.ts';

const historiesOfEachKind = 20;
const stepsMax = 20;

function saidOnlyIn({ response: answer, state }: StepResult, other: StepResult): readonly string[] {
  const shared = new Set([...other.response, ...other.state]);
  return [...answer, ...state].filter((line) => !shared.has(line));
}

describe(
  'an object that several managers write has the same history in a real kube-apiserver',
  requires('thorough', 'kubernetes'),
  () => {
    let real: ApiServerProcess;
    let ours: ApiServerProcess;
    const counts = { steps: 0, parted: 0 };

    beforeAll(async () => {
      const flags = [
        '--disable-admission-plugins=ServiceAccount',
        '--service-cluster-ip-range=10.96.0.0/16,fd00:10:96::/112',
      ];
      ours = await ApiServerProcess.start({ flags });
      real = await ApiServerProcess.start({ flavour: 'kubernetes', flags });
    }, 150_000);

    afterAll(async () => {
      console.log(`${counts.steps} steps; ${counts.parted} histories ended early, at a known difference`);
      await Promise.all([real?.close(), ours?.close()]);
    }, 90_000);

    it.for(templates)('if it is a $resource.kind', { timeout: 300_000 }, async (wish) => {
      for (let seed = 0; seed < historiesOfEachKind; seed++) {
        const name = `${wish.name}-${seed}`;
        const [theirs, mine] = [runHistory(real, { ...wish, name }), runHistory(ours, { ...wish, name })];
        for (let step = 0; step < stepsMax; step++) {
          const [{ value: one }, { value: other }] = await Promise.all([theirs.next(), mine.next()]);
          const { request: question } = one;
          const difference = { question, real: saidOnlyIn(one, other), ours: saidOnlyIn(other, one) };
          expect(unexplained(difference, known), `${name}, step ${step}`).toEqual({
            question,
            real: [],
            ours: [],
          });
          counts.steps++;
          if (equalJson(one.state.toSorted(), other.state.toSorted())) continue;
          // Of different objects all that follows would differ.
          counts.parted++;
          break;
        }
      }
    });
  },
);
