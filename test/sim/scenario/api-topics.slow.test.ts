import { expect, it } from 'vitest';

import { readScenario } from '../../../sim/runner/source.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { collectionOf } from '../../../sim/scenario/workloads/api-topics/topic.ts';
import { topics } from '../../../sim/scenario/workloads/api-topics/topics.ts';
import { engine } from '../engine/engine.ts';

// The clients ignore rejections, so a subject that is always invalid would otherwise go unnoticed.
it('creates an object of every subject of the api topics, and audits requests', async () => {
  const scenario = readScenario(
    `name: topics
cluster: {servers: 1, agents: 1, control-plane: lean, audit: true}
workload: {api: {writers: 1, topics: [${Object.keys(topics)
      .filter((name) => name !== 'namespaces')
      .join(', ')}]}}
expect: {always: [api-responses]}
duration: 8s`,
    'topics.yaml',
    '.',
  );
  let log = '';
  const report = await simulate(scenario, { seed: 3, engine, onLog: (line) => (log += line) });
  expect(report.violations).toEqual([]);
  expect(log).toContain('audited a request');
  const collections = Object.values(topics).flatMap(({ subjects }) => subjects.map(collectionOf));
  expect(collections.filter((path) => !log.includes(`path=${path} status=201`))).toEqual([]);
});
