import { readFileSync } from 'node:fs';

import { afterEach, describe, expect, it } from 'vitest';

import { checkPolicy } from '../../bench/scheduling/policy-check/check-policy.ts';
import { directoryWith } from '../host/policies/policy-directory.ts';

const check = (code: string) => checkPolicy('./p.ts', directoryWith({ 'p.ts': code }));
const template = (name: string) => readFileSync(`examples/policies/${name}`, 'utf8');

afterEach(() => void Reflect.deleteProperty(globalThis, 'leak'));

describe('drydock policy check', () => {
  it.each(['placement.ts', 'queue.ts', 'consolidate.ts'])('passes the template %s', async (name) => {
    expect(await check(template(name))).toEqual({ problems: [], warnings: [] });
  });

  it('passes a policy whose state is in its file, because each run starts afresh', async () => {
    const code =
      'let passes = 0; export const policy = { admit: (job, pass) => ++passes > 50 || pass.running.length < 2 };';
    expect((await check(code)).problems).toEqual([]);
  });

  it.each([
    ['{ score: () => 0.5 }', 'policy p: score returned invalid score 0.5: expected an integer'],
    ['{ less() { throw new Error("no"); } }', /less threw: no \(.*p\.ts:1\)/],
    ['{ order: (a, b) => a.size.cpus < b.size.cpus }', /order returned (true|false)/],
    ['{ order: (a, b) => a.runMillis - b.runMillis }', 'read the true run time'],
    ['{ order: () => Math.random() - 0.5 }', /not deterministic: it calls Math\.random \(.*p\.ts:1\)/],
    [
      '{ blocking: (globalThis.leak = (globalThis.leak ?? 0) + 1) < 4 }',
      'state leaks between runs through globalThis.leak',
    ],
    ['{ score: () => n++ % 100 }; let n = 0', 'the scores are not deterministic'],
    ['{ score(pod) { pod.extra = 7; return 1; } }', 'not extensible'],
    [
      '{ order: () => 0 }; export const examples = [{ pod: 1, nodes: { a: [2, 0], b: [2, 0] }, best: "b" }]',
      'example 1: the policy chose a, expected b',
    ],
    ['{ order: () => 0 }; export const examples = [{ pod: 1 }]', 'example 1: expected {'],
  ])('fails %s', async (object, problem) => {
    expect((await check(`export const policy = ${object};`)).problems).toEqual([
      typeof problem === 'string' ? expect.stringContaining(problem) : expect.stringMatching(problem),
    ]);
  });

  it('fails a policy with jobs that never complete', async () => {
    const { problems } = await check('export const policy = { admit: (job) => job.podCount === 1 };');
    expect(problems).toEqual([expect.stringMatching(/^\d+ of 120 jobs never completed/)]);
  });
});
