import { expect, it } from 'vitest';

import { Evaluators } from '../../src/scheduler/cycle/evaluators.ts';
import { unresolvable, type Plugin } from '../../src/scheduler/framework.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { PodViews } from '../../src/scheduler/state/pod-view.ts';
import { node, pod } from './objects.ts';

/** Returns a cluster of one node, and the filters that each evaluation of a new shape runs on it. */
function setUp(...reads: readonly Plugin['reads'][]) {
  const cache = new SchedulerCache();
  cache.setNode(node('a'));
  const calls: string[] = [];
  const filters = reads.map((each) => ({
    name: each ?? 'anything',
    ...(each && { reads: each }),
    filter: ((_, { unschedulable }) => {
      calls.push(each ?? 'anything');
      return unschedulable ? unresolvable('cordoned') : undefined;
    }) as Required<Plugin>['filter'],
  }));
  const evaluators = new Evaluators({ filters, scorers: [] });
  const template = new PodViews().of(pod('p'));
  const callsFor = (label: string): readonly string[] => {
    evaluators.of({ ...template.shape, labels: { label } }).rejectionOf(cache.node('a')!);
    return calls.splice(0);
  };
  for (const label of ['first', 'second']) callsFor(label);
  return { cache, template, callsFor };
}

it('runs a filter again only when something that it reads has changed', () => {
  const { cache, template, callsFor } = setUp('node-spec', 'resources');
  expect(callsFor('other')).toEqual([]);
  cache.assume(template, 'a');
  expect(callsFor('other')).toEqual(['resources']);
  cache.setNode({ ...node('a'), spec: { unschedulable: true } });
  expect(callsFor('other')).toEqual(['node-spec']);
});

it('shares no results of a filter that may read anything', () => {
  expect(setUp('resources', undefined).callsFor('other')).toEqual(['resources', 'anything']);
});
