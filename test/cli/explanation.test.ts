import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { findDecision, openDecisionLog } from '../../src/host/files/decision-log.ts';
import { formatExplanation } from '../../src/cli/output/explanation.ts';
import type { DecisionRecord } from '../../src/scheduler/cycle/decision-record.ts';

let directory: string;
beforeAll(() => (directory = mkdtempSync(join(tmpdir(), 'drydock-decisions-'))));
afterAll(() => rmSync(directory, { recursive: true }));

const record: DecisionRecord = {
  number: 1,
  atMillis: 0,
  generation: 7,
  nodeCount: 9,
  scheduler: 'default-scheduler',
  pod: 'default/web',
  uid: 'u',
  node: 'a',
  feasibleCount: 2,
  tieCount: 1,
  scored: [
    { node: 'a', score: 250, plugins: { TaintToleration: 200, NodeResourcesFit: 50 } },
    { node: 'b', score: 220, plugins: { TaintToleration: 200, NodeResourcesFit: 20 } },
  ],
  rejected: [
    {
      plugin: 'NodeResourcesFit',
      reasons: ['Insufficient cpu'],
      nodeCount: 5,
      nodes: ['c', 'd', 'e', 'f', 'g'],
    },
  ],
};

const rows = (text: string): readonly string[] => text.split('\n').map((line) => line.trimEnd());

it('shows the scores of feasible nodes and the reasons for rejecting the others', () => {
  expect(rows(formatExplanation(record))).toEqual([
    'default/web: a, decided now by default-scheduler. 2 of 9 nodes are feasible, and this one has the best score. ' +
      '2 were not evaluated, because enough feasible nodes had been found.',
    '',
    'NODE  SCORE  NodeResourcesFit  ALL OTHERS',
    'a     250    50                200',
    'b     220    20                200',
    'All others: TaintToleration 200',
    '',
    'NODES  REASON            PLUGIN            NAMES',
    '5      Insufficient cpu  NodeResourcesFit  c, d, e, f, … (1 more)',
  ]);
});

it('explains an unschedulable pod', () => {
  const unschedulable = { ...record, nodeCount: 5, node: null, feasibleCount: 0, tieCount: 0, scored: [] };
  expect(rows(formatExplanation(unschedulable))[0]).toBe(
    'default/web: none of 5 nodes is feasible, decided now by default-scheduler.',
  );
});

it("finds the latest decision for a pod across rotated files and several schedulers' logs", async () => {
  const [first, second] = ['first.jsonl', 'second.jsonl'].map((name) => join(directory, name)) as [
    string,
    string,
  ];
  const log = openDecisionLog(first, 1);
  log(record);
  log({ ...record, number: 2 });
  for (let number = 3; number < 4000; number++) log({ ...record, number, pod: 'default/other' });
  openDecisionLog(second, 1)({ ...record, number: 9, pod: 'default/elsewhere' });
  await expect.poll(() => findDecision([first, second], 'default/web')?.number).toBe(2);
  await expect.poll(() => findDecision([first, second], 'default/other')?.number).toBe(3999);
  await expect.poll(() => findDecision([first, second], 'default/elsewhere')?.number).toBe(9);
  expect(findDecision([first, second], 'default/we')).toBeUndefined();
});

it('names the fields that it did not evaluate', () => {
  expect(formatExplanation({ ...record, unmodelledFields: ['spec.resourceClaims'] })).toContain(
    'may rule out further nodes: spec.resourceClaims.',
  );
});
