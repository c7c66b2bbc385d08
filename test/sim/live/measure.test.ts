import { describe, expect, it } from 'vitest';

import { findBehaviour } from '../../../sim/cluster/containers/behaviour.ts';
import { configurationOf } from '../../../sim/cluster/containers/measured-images.ts';
import { containersOf } from '../../../sim/cluster/containers/validate-behaviours.ts';
import { CallGraph } from '../../../sim/live/measure/call-graph.ts';
import { concludeLoss, concludeStart, concludeStop } from '../../../sim/live/measure/conclusions.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { workload } from '../application/application-manifests.ts';

describe('the conclusions of a measurement', () => {
  it.each([
    [{}, { for: 'nothing' }, undefined],
    [{ failsRequests: true, timeoutMillis: 2004 }, { for: 'requests', timeout: '2000ms' }, undefined],
    [{ failsReadiness: true }, { for: 'readiness' }, undefined],
    [{ failsReadiness: true, blocksStart: true }, { for: 'start' }, undefined],
    [{ hasExited: true, blocksStart: true }, { for: 'start' }, /exits without db/],
    [{ failsRequests: undefined }, { for: 'requests' }, /assumed to need db/],
    [{ failsRequestsIfSilent: true }, { for: 'nothing' }, /if db is silent/],
    [{ blocksStart: true }, { for: 'nothing' }, /does not start without db/],
    [{ failsLiveness: true }, { for: 'nothing' }, /liveness probe fails/],
  ])('a loss with %j is %j', (loss, keys, note) => {
    expect(
      concludeLoss(
        'db',
        {
          failsRequests: false,
          failsReadiness: false,
          failsLiveness: false,
          hasExited: false,
          blocksStart: false,
          failsRequestsIfSilent: false,
          ...loss,
        },
        {},
      ),
    ).toEqual({
      keys,
      unmeasured: note ? [expect.stringMatching(note)] : [],
    });
  });

  it.each([
    [{ servedMillis: 302, exitMillis: 900 }, '300ms', undefined],
    [{ servedMillis: 20, exitMillis: 6000 }, '20ms', /6 s after SIGTERM, but had closed its port/],
    [{ servedMillis: 10_000, exitMillis: 10_400, wasCutShort: true }, '30000ms', /whole grace period/],
  ])('a stop with %j is %s', (stop, text, note) => {
    expect(concludeStop([stop], 30_000)).toEqual({
      keys: { stop: text },
      unmeasured: note ? [expect.stringMatching(note)] : [],
    });
  });

  it('states the range of the starts', () => {
    const starts = [
      { listenMillis: 300, readyMillis: 0 },
      { listenMillis: 121, readyMillis: 4000 },
    ];
    expect(concludeStart(starts)).toEqual({ start: '120ms..300ms', ready: '0ms..4000ms' });
  });

  it('finds the Services of connections, and lists those that have none', () => {
    const owners = new Map(
      ['web', 'api', 'db'].map((id) => [id, { id, pod: { metadata: { labels: { app: id } } } }]),
    );
    const services = [
      ['api', 'vip'],
      ['db', 'None'],
    ].map(([name, clusterIP]) => ({ metadata: { name }, spec: { clusterIP, selector: { app: name } } }));
    const graph = new CallGraph();
    const connections = [
      ['web', 'vip', 'api'],
      ['api', 'db', 'db'],
      ['db', 'db', 'db'],
      ['api', 'outside', 'outside'],
    ];
    graph.add(
      connections.map(([from, dialed, to]) => ({ from, dialed, to, dialedPort: 80, port: 81 })),
      owners,
      services,
    );
    expect(graph.edges.map(({ caller, service, port }) => [caller, service.metadata.name, port])).toEqual([
      ['api', 'db', undefined],
      ['web', 'api', 80],
    ]);
    expect([...graph.reach(['web'])]).toEqual(['web', 'api', 'db']);
    expect([...graph.others].map(([id, texts]) => `${id} ${[...texts]}`)).toEqual([
      expect.stringMatching(/^db its own pods/),
      expect.stringMatching(/^api outside on port 81/),
    ]);
  });
});

describe('the key `measured`', () => {
  const web = (image) => {
    const object = workload('web');
    object.spec.template.spec.containers[0].image = image;
    return object;
  };
  const entry = (image = 'web:1') => ({
    workload: 'Deployment/default/web',
    start: '5s',
    stop: '1s',
    measured: { image, digest: 'sha256:aa' },
  });
  const parse = (entries, digests, fields = {}) =>
    parseScenario(
      {
        name: 's',
        cluster: { servers: 1, agents: 1 },
        objects: [web('web:1')],
        measured: 'm.yaml',
        expect: {},
        duration: '1s',
        ...fields,
      },
      's.yaml',
      (_path, options) => JSON.stringify(options?.digests ? digests : entries),
    );
  const same = [['web:1', 'sha256:aa']];

  it.each([
    [same, {}, []],
    [[['web:1', 'sha256:bb']], {}, ['web:1 are stale']],
    [[], {}, ['web:1 cannot be checked']],
    [same, { timeline: [{ at: '1s', apply: web('web:2') }] }, ['web:2 are stale']],
  ])('with the digests %j and %j has the gaps %j', (digests, fields, names) => {
    expect(parse([entry()], digests, fields).value.measuredGaps.map(({ id }) => id)).toEqual(
      names.map((name) => `the measured behaviours of image ${name}`),
    );
  });

  it.each([
    ['nothing', () => {}, false],
    ['the replicas', ({ app }) => (app.spec.replicas = 7), false],
    ['another ConfigMap', ({ other }) => (other.data.mode = 'slow'), false],
    ['an argument', ({ container }) => (container.args = ['--warm-up']), true],
    ['a variable', ({ container }) => (container.env = [{ name: 'MODE', value: 'slow' }]), true],
    ['a mounted ConfigMap', ({ mounted }) => (mounted.data.mode = 'slow'), true],
  ])('after a change of %s', (_, change, isStale) => {
    const app = web('web:1');
    const [container] = app.spec.template.spec.containers;
    const [mounted, other] = ['mounted', 'other'].map((name) => ({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name },
      data: { mode: 'fast' },
    }));
    app.spec.template.spec.volumes = [{ name: 'files', configMap: { name: 'mounted' } }];
    container.volumeMounts = [{ name: 'files', mountPath: '/etc/web' }];
    const objects = [app, mounted, other];
    const { versions } = parse([entry()], same, { objects }).value;
    const recorded = entry();
    recorded.measured.configuration = configurationOf(versions.flatMap(containersOf)[0], versions);
    change({ app, container, mounted, other });
    expect(parse([recorded], same, { objects }).value.measuredGaps.map(({ text }) => text)).toEqual(
      isStale ? [expect.stringContaining('variables or ConfigMaps of its container have changed')] : [],
    );
  });

  it('needs no image whose name has a digest', () => {
    const image = `web@sha256:${'a'.repeat(64)}`;
    expect(parse([entry(image)], [], { objects: [web(image)] }).value.measuredGaps).toEqual([]);
  });

  it("yields to the scenario's behaviours", () => {
    const { cluster, manifests } = parse([entry()], same, {
      behaviours: [{ image: 'web', start: '9s' }],
    }).value;
    const [{ pod, container }] = manifests.flatMap(containersOf);
    expect(findBehaviour(cluster.behaviours, pod, container)).toMatchObject({ start: '9s', stop: '1s' });
  });

  it('reports an entry that is unused, and rejects one that was not measured', () => {
    expect(parse([{ ...entry(), workload: 'Deployment/default/old' }], same).value.notices).toContainEqual(
      expect.stringContaining('default/old matches no container'),
    );
    expect(parse([{ image: 'web', start: '1s' }], same).error).toEqual([
      expect.stringContaining('entry 1 of m.yaml has no key `measured`'),
    ]);
  });
});
