import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../../../sim/scenario/parse-scenario.ts';

const web = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - {name: web, image: nginx, args: [a, b], env: [{name: A, value: a}, {name: B, value: b}]}
        - {name: log, image: log}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
`;

/** The remedy starts on line 16. */
const base = `name: pair
cluster: {servers: 1, agents: [{zone: a}, {zone: b, count: 2}], timing: default}
objects:
  - {file: web.yaml}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: one, namespace: a}, data: {x: '1', z: '2'}}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: one, namespace: b}}
behaviours: [{image: nginx, ready: 5s, stop: 1s}]
workload: {service: [{name: web}], kv: {clients: 1, keys: 1}}
timeline:
  - {at: 10s, crash: agent-1}
  - {at: +10s, scale: {deployment: web, replicas: 3}}
  - {at: 30s, apply: {file: web.yaml}}
expect: {bounds: {longest-outage: 1s}}
duration: 40s
remedy:
`;

const parse = (remedy: string) => parseScenario(`${base}  ${remedy}\n`, 'pair.yaml', () => web);

function remedied(remedy: string) {
  const parsed = parse(remedy);
  expect(parsed.error).toBeUndefined();
  return { ...parsed.value.remedy.scenario, changes: parsed.value.remedy.changes, first: parsed.value };
}

const objectsOf = (manifests, kind) =>
  manifests.map(({ object }) => object).filter((one) => one.kind === kind);
const containers = (list: string) =>
  `objects: [{kind: Deployment, metadata: {name: web}, spec: {template: {spec: {containers: ${list}}}}}]`;

describe('a remedy', () => {
  it('changes one field of an object in a file, also where a step applies the file', () => {
    const { manifests, first, raw, changes } = remedied(
      containers('[{name: web, args: [c], env: [{name: B, value: c}]}]'),
    );
    const containersOf = (list) => objectsOf(list, 'Deployment')[0].spec.template.spec.containers;
    expect(containersOf(manifests)).toEqual([
      {
        name: 'web',
        image: 'nginx',
        args: ['c'],
        env: [
          { name: 'A', value: 'a' },
          { name: 'B', value: 'c' },
        ],
      },
      { name: 'log', image: 'log' },
    ]);
    expect(containersOf(first.manifests)[0].args).toEqual(['a', 'b']);
    expect(raw.timeline[2].apply.patches).toHaveLength(1);
    expect(changes).toEqual([
      'line 16: sets Deployment web.spec.template.spec.containers[web].args to [c] (was [a, b])',
      'line 16: sets Deployment web.spec.template.spec.containers[web].env[B].value to c (was b)',
    ]);
  });

  it('adds, changes and removes inline objects', () => {
    const { manifests } = remedied(`objects:
    - {kind: ConfigMap, metadata: {name: one, namespace: a}, data: {x: null}}
    - {kind: ConfigMap, metadata: {name: one, namespace: b}, $patch: delete}
    - {apiVersion: v1, kind: ConfigMap, metadata: {name: one}}`);
    const found = objectsOf(manifests, 'ConfigMap').map(({ metadata, data }) => [metadata.namespace, data]);
    expect(found).toEqual([
      ['a', { z: '2' }],
      [undefined, undefined],
    ]);
  });

  it.each([
    ['cluster: {agents: 4}', 'cluster', { servers: 1, agents: 4, timing: 'default' }],
    [
      'cluster: {agents: [{$match: {zone: b}, count: 3}, {zone: c}]}',
      'cluster',
      { servers: 1, agents: [{ zone: 'a' }, { zone: 'b', count: 3 }, { zone: 'c' }], timing: 'default' },
    ],
    ['behaviours: [{image: nginx, ready: 1s}]', 'behaviours', [{ image: 'nginx', ready: '1s', stop: '1s' }]],
    [
      'behaviours: [{image: log, ready: 1s}]',
      'behaviours',
      [
        { image: 'log', ready: '1s' },
        { image: 'nginx', ready: '5s', stop: '1s' },
      ],
    ],
    ['workload: {kv: {clients: 2}}', 'workload', { service: [{ name: 'web' }], kv: { clients: 2, keys: 1 } }],
  ])('merges %s', (remedy, key, expected) => {
    expect(remedied(remedy).raw[key]).toEqual(expected);
  });

  it.each([
    ['{at: 15s, cordon: agent-1}', 'crash? cordon scale? apply?'],
    ['{at: +1s, cordon: agent-1}', 'crash? scale? apply? cordon'],
    ['{at: +1s, cordon: agent-1, $before: crash}', 'cordon crash? scale? apply?'],
    ['{$match: 1, $patch: delete}, {at: +1s, cordon: agent-1, $after: 2}', 'scale? cordon apply?'],
    ['{$match: crash, drain: agent-1}', 'drain scale? apply?'],
    ['{$match: scale, scale: {replicas: 2}}', 'crash? scale apply?'],
    ['{$match: 1, when: {settled: true}}', 'crash scale? apply?'],
  ])('edits the timeline with %s, and only the other steps are optional', (steps, expected) => {
    const { timeline } = remedied(`timeline: [${steps}]`);
    expect(timeline.map((one) => one.action.name + (one.expect === 'any' ? '?' : '')).join(' ')).toBe(
      expected,
    );
  });

  it.each([
    ['expect: {bounds: {longest-outage: 1h}}', /^pair.yaml:16: remedy: cannot change `expect`/],
    ['duration: 1s', /^pair.yaml:16: remedy: cannot change `duration`/],
    ['workload: {service: []}', /^pair.yaml:16: remedy: cannot remove the workload service web/],
    ['workload: null', /^pair.yaml:16: remedy: cannot remove the workload/],
    ['cluster: {servers: 1}', /^pair.yaml:15: the remedy changes nothing/],
    ['cluster: {agnets: 1}', /^pair.yaml:16: unknown key agnets in cluster/],
    ['cluster: {placement: null}', /^pair.yaml:16: remedy: cannot remove cluster.placement/],
    ['timeline: [{$match: cut, $patch: delete}]', /^pair.yaml:16: remedy: cut matches 0 items of timeline/],
    [
      'timeline: [{at: 10s, crash: agent-1, $patch: delete}]',
      /^pair.yaml:16: remedy: .*select one with `\$match`/,
    ],
    ['timeline: [{at: 1s, crash: agent-9}]', /^pair.yaml:16: timeline\[0\].crash/],
    ['timeline: 3', /^pair.yaml:16: timeline is 3/],
    ['objects: [3]', /^pair.yaml:16: remedy: an item of `objects` needs `kind`/],
    ['objects: [{kind: Deployment, metadata: {name: wev}}]', /^pair.yaml:16: .* no Deployment wev.*web/],
    [
      'objects: [{kind: ConfigMap, metadata: {name: one}, data: {a: b}}]',
      /^pair.yaml:16: .*several namespaces/,
    ],
    [containers('[{name: web, imagePullPolicy: Sometimes}]'), /^pair.yaml:16: .*imagePullPolicy/],
    [
      'objects: [{kind: Service, metadata: {name: web}, $patch: delete}]',
      /Service.*with the remedy at pair.yaml:15/,
    ],
  ])('rejects %s', (remedy, message) => {
    expect(parse(remedy).error?.[0]).toMatch(message);
  });
});

describe('the references of behaviours in a pair', () => {
  const image = (name: string) =>
    `objects: [{kind: Deployment, metadata: {name: web}, spec: {template: {spec: {containers: [{name: web, image: ${name}}]}}}}]`;
  const parseWith = (behaviours: string, remedy: string) =>
    parseScenario(
      `${base.replace(/behaviours: .*/, `behaviours: ${behaviours}`)}  ${remedy}\n`,
      'pair.yaml',
      () => web,
    );

  it.each([
    ['[{image: nginx, ready: 5s}]', image('caddy'), []],
    ['[{image: caddy, ready: 5s}]', image('caddy'), [{ image: 'caddy', ready: '5s' }]],
    [
      '[{image: nginx, ready: 5s}]',
      'behaviours: [{container: web, ready: 1s}]',
      [{ container: 'web', ready: '1s' }, { image: 'nginx' }],
    ],
  ])('accept %s if one run uses it, and print a valid second run', (behaviours, remedy, printed) => {
    const { raw } = parseWith(behaviours, remedy).value.remedy.scenario;
    expect(raw.behaviours).toEqual(printed);
    expect(parseScenario(raw, 'printed.yaml', () => web).ok).toBe(true);
  });

  it.each([
    ['[{image: apache}]', image('caddy'), 'pair.yaml:7: behaviours[0] matches no container'],
    [
      '[{image: nginx}]',
      'behaviours: [{image: caddy, ready: 1s}]',
      'pair.yaml:16: behaviours[0] matches no container',
    ],
    ['[{image: nginx, depends-on: [{service: db}]}]', image('caddy'), 'has no Service db'],
    ['[{image: nginx}]', 'behaviours: [{image: nginx, depends-on: [{service: db}]}]', 'has no Service db'],
  ])('reject %s with %s, which no run uses', (behaviours, remedy, message) => {
    expect(parseWith(behaviours, remedy).error).toEqual([expect.stringContaining(message)]);
  });
});
