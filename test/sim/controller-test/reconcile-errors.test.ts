import { expect, it } from 'vitest';

import { ReconcileErrors } from '../../../sim/scenario/controller-run/reconcile-errors.ts';

function persistent(line: string, times = [100, 40_000]) {
  const errors = new ReconcileErrors();
  for (const time of times) errors.logged(line.replace('ID', `a${time}`), time);
  return errors.persistent(0, 65_000);
}

it.each([
  ['{"level":"error","msg":"Reconciler error","reconcileID":"ID","error":"no \\"a\\""}', ['no "a"']],
  ['E0101 00:00:01 queue.go:3] "re-queuing item" err="timeout"', ['timeout']],
  ['ID failed to reconcile site', ['a40000 failed to reconcile site']],
  ['2026-01-01T00:00:00Z\tINFO\tReconciler returned a result and a non-nil error', []],
  ['{"level":"info","msg":"requeue, because a pod has failed"}', []],
  ['I0101 00:00:01 queue.go:3] sync of failed pods', []],
  ['level=info msg="reconcile failed" err="timeout"', ['timeout']],
  ['INFO reconciled failed=0 {"error": null}', []],
  ['Reconciler error: the object has been modified', []],
])('reads the line %s', (line, messages) => {
  expect(persistent(line)).toEqual(messages);
});

it('ignores an error that stops, unless a backoff explains that', () => {
  expect(persistent('sync failed', [1, 5, 10])).toEqual([]);
  expect(persistent('sync failed', [40_000])).toEqual([]);
  expect(persistent('sync failed', Array(15).fill(10))).toEqual(['sync failed']);
});
