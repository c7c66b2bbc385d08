import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';

import { findBehaviour } from '../../../../sim/cluster/containers/behaviour.ts';
import { commandOutcome } from '../../../../sim/cluster/containers/command-outcome.ts';
import { servedPorts } from '../../../../sim/cluster/containers/pod-ports.ts';
import { parseScenario } from '../../../../sim/scenario/parse-scenario.ts';

const podOf = (containers, initContainers = []) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'default', labels: { app: 'web' } },
  spec: { containers, initContainers },
});

describe('the selectors of a behaviour', () => {
  it.each([
    ['postgres', 'postgres:16', true],
    ['postgres:*', 'registry.example:5000/library/postgres:16@sha256:ab', true],
    ['library/postgres', 'registry.example/library/postgres', true],
    ['*gres:1*', 'postgres:16', true],
    ['postgres', 'postgres-exporter:1', false],
    ['postgres:15', 'postgres:16', false],
    ['gres', 'postgres', false],
    ['web*b', 'web', false],
  ])('match the pattern %s against %s: %s', (pattern, image, matches) => {
    const container = { name: 'main', image };
    expect(findBehaviour([{ image: pattern }], podOf([container]), container) !== undefined).toBe(matches);
  });

  it('skip an init container if they also match a regular container', () => {
    const init = { name: 'migrate', image: 'web' };
    const sidecar = { name: 'proxy', image: 'web', restartPolicy: 'Always' };
    const pod = podOf([{ name: 'main', image: 'web' }], [init, sidecar]);
    const behaviours = [{ labels: { app: 'db' } }, { image: 'web' }, { container: 'migrate' }];
    expect(findBehaviour(behaviours, pod, init)).toBe(behaviours[2]);
    expect(findBehaviour(behaviours, pod, sidecar)).toBe(behaviours[1]);
  });

  it('are merged by key, and the first entry with a key decides it', () => {
    const container = { name: 'main', image: 'web:2' };
    const behaviours = [
      { image: 'web:2', start: '9s' },
      { image: 'web', start: '1s', memory: '1Gi' },
      { stop: '2s' },
    ];
    expect(findBehaviour(behaviours, podOf([container]), container)).toMatchObject({
      start: '9s',
      memory: '1Gi',
      stop: '2s',
    });
  });

  it.each([
    [{ labels: { tier: 'a' } }, {}, ['logs']],
    [{ workload: 'Pod/*/*' }, {}, ['logs']],
    [{ labels: { tier: 'a' } }, { labels: { tier: 'a', app: 'shop' } }, ['shop']],
    [
      { labels: { tier: 'a' } },
      { annotations: { 'kubectl.kubernetes.io/default-container': 'shop' } },
      ['shop'],
    ],
    [{ labels: { tier: 'a' }, container: 'shop' }, {}, ['shop']],
    [{ labels: { tier: 'a' }, image: '*' }, {}, ['logs', 'shop']],
  ])('with the selectors %j and the metadata %j describe %j', (selectors, metadata, names) => {
    const containers = [
      { name: 'logs', image: 'logs' },
      { name: 'shop', image: 'shop' },
    ];
    const pod = { metadata: { name: 'p', labels: { tier: 'a' }, ...metadata }, spec: { containers } };
    expect(containers.filter((one) => findBehaviour([selectors], pod, one)).map(({ name }) => name)).toEqual(
      names,
    );
  });
});

describe('the outcome of a command', () => {
  it.each([
    [['/bin/sleep', '1.5'], 1500, 0],
    [['sleep', 'infinity'], Infinity, 0],
    [['false'], 0, 1],
    [['sh', '-c', 'sleep 5 && nginx -s quit; sleep 1m'], 65_000, 0],
    [['/bin/bash', '-ec', 'echo hi\nsleep "$DELAY"\nexit 3'], 7000, 3],
    [['sh', '-c', 'until nslookup db; do sleep 2; done; exit 1'], 0, 0],
    [['sh', '-c', 'grep -q x /f && exit 1'], 0, 0],
    [['sh', '-c', 'while true; do sleep 1; done'], Infinity, 0],
    [['sh', '-c', 'while true; do nc -z db 1 && break; done'], 0, 0],
  ])('of %j is %d ms and the code %d', (command, millis, exitCode) => {
    expect(commandOutcome(command, { DELAY: '7' })).toEqual({ millis, exitCode });
  });
});

describe('the ports of a pod', () => {
  const pod = podOf([
    {
      name: 'main',
      image: 'web',
      livenessProbe: { grpc: { port: 81 } },
      readinessProbe: { httpGet: { port: 90 } },
    },
    {
      name: 'metrics',
      image: 'exporter',
      ports: [{ containerPort: 90 }, { containerPort: 53, protocol: 'UDP' }],
    },
  ]);
  const serviceOf = (app, ports) => ({
    metadata: { namespace: 'default' },
    spec: { selector: { app }, ports },
  });
  const services = [
    serviceOf('web', [{ port: 80, targetPort: 8080 }, { port: 90 }]),
    serviceOf('db', [{ port: 1 }]),
  ];

  it('belong to the container that declares them, and otherwise to the first', () => {
    expect(servedPorts(pod, 'main', [], services)).toEqual([81, 8080]);
    expect(servedPorts(pod, 'metrics', [], services)).toEqual([90]);
  });

  it('are exactly those of a behaviour that names them', () => {
    const behaviours = [{ container: 'main', port: 3000 }];
    expect(servedPorts(pod, 'main', behaviours, services)).toEqual([3000]);
    expect(servedPorts(pod, 'metrics', behaviours, services)).toEqual([90]);
  });
});

describe('the validation of a scenario', () => {
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'db' },
    spec: { ports: [{ port: 1 }] },
  };
  const errorsOf = (fields) => {
    const text = stringify({
      name: 'errors',
      cluster: { servers: 1, agents: [{}, { joined: false }] },
      objects: [podOf([{ name: 'main', image: 'nginx:1' }]), service],
      expect: { always: [] },
      duration: '1s',
      ...fields,
    });
    const parsed = parseScenario(text, 'errors.yaml', () => '');
    return parsed.ok ? [] : parsed.error;
  };

  it.each([
    [[{ image: 'ngnix' }], 'behaviours[0] matches no container'],
    [[{ image: 'nginx', container: 'other' }], 'main (image nginx:1)'],
    [[{ labels: { app: 'db' } }], 'behaviours[0].labels: no pod'],
    [
      [
        { image: 'nginx', start: '1s' },
        { container: 'main', start: '2s', stop: '1s' },
      ],
      'behaviours[1].start never applies, because behaviours[0] sets it',
    ],
    [[{ start: '2s..1s' }], 'behaviours[0].start is the reversed range'],
    [[{ fail: { liveness: { at: '1s', after: '1s' } } }], 'sets both `at`'],
    [[{ fail: { liveness: { after: '1s', until: 'restart' } } }], 'has no effect without `at`'],
    [[{ memory: 'much' }], 'a quantity such as 256Mi'],
    [[{ exit: 'soon' }], '`never`'],
    [[{ 'depends-on': [{ service: 'cache' }] }], 'has no Service cache'],
    [[{ 'depends-on': [{ service: 'db', namespace: 'data' }] }], 'set `namespace: default`'],
    [[{ 'depends-on': [{ service: 'db', port: 2 }] }], 'has no TCP port 2; use 1'],
  ])('rejects the behaviours %j', (behaviours, message) => {
    expect(errorsOf({ behaviours })).toEqual([expect.stringContaining(message)]);
  });

  it('accepts a fallback, and the image of a later patch', () => {
    const strategic = { spec: { containers: [{ name: 'main', image: 'nginx:2' }] } };
    const behaviours = [{ image: 'nginx:2' }, { image: 'nginx:1' }, { image: '*' }];
    expect(errorsOf({ behaviours, timeline: [{ at: '1s', patch: { pod: 'web', strategic } }] })).toEqual([]);
  });

  it('rejects a behaviour that no stand-in follows on real processes', () => {
    const fields = {
      modes: ['sim', 'real'],
      cluster: { servers: 1, agents: 1 },
      images: [{ 'stand-in': '*' }],
      behaviours: [{ stop: '1s' }],
    };
    expect(errorsOf(fields)).toEqual([
      expect.stringContaining('behaviours[0].stop is only available in simulation'),
    ]);
  });

  it.each([
    [['agent-1'], 'names agent-1, which is not a host that has yet to join; use agent-2'],
    [['agent-2', 'agent-2'], 'timeline[1].join names agent-2'],
    [['server-2'], 'raise cluster.spares'],
  ])('rejects the joins %j', (hosts, message) => {
    const timeline = hosts.map((join) => ({ at: '+1s', join }));
    expect(errorsOf({ timeline })).toEqual([expect.stringContaining(message)]);
  });
});
