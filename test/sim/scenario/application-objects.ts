/** Small applications for the tests that run a scenario. */

import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

export const object = (apiVersion, kind, name, fields = {}, metadata = {}) => ({
  apiVersion,
  kind,
  metadata: { name, ...metadata },
  ...fields,
});

export const deployment = (name, container = {}, { replicas = 1, ...pod } = {}) =>
  object('apps/v1', 'Deployment', name, {
    spec: {
      replicas,
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ name, image: name, ports: [{ containerPort: 80 }], ...container }], ...pod },
      },
    },
  });

export const service = (name, spec = {}) =>
  object('v1', 'Service', name, { spec: { selector: { app: name }, ports: [{ port: 80 }], ...spec } });

export const served = (name, container = {}, pod = {}) => [deployment(name, container, pod), service(name)];

export function parse({ cluster = {}, ...fields }) {
  const raw = {
    name: 'test',
    cluster: { servers: 1, agents: 1, 'control-plane': 'lean', timing: 'default', ...cluster },
    expect: {},
    duration: '10s',
    ...fields,
  };
  return parseScenario(JSON.stringify(raw), 'test.yaml', () => '');
}

export function run(fields, seed = 1) {
  const parsed = parse(fields);
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return simulate(parsed.value, { seed, engine });
}
