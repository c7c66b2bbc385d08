import { describe, expect, it } from 'vitest';

import { OutageTracker, type OutageExplainer } from '../../../sim/checks/availability/outage-tracker.ts';
import { checkBounds, scenarioLimits } from '../../../sim/checks/metrics/check-bounds.ts';
import { RunMeters } from '../../../sim/checks/metrics/run-meters.ts';
import { attachedRules } from '../../../sim/checks/availability/gateway-listeners.ts';
import { bestRules } from '../../../sim/checks/availability/route-rules.ts';
import type { Measurement } from '../../../sim/cluster/service-report.ts';
import { tallyLines, tallyServices } from '../../../sim/checks/availability/service-tally.ts';
import { serviceLines } from '../../../sim/checks/availability/service-text.ts';
import { testedPort } from '../../../sim/checks/availability/service-workload.ts';
import { validateServiceWorkload } from '../../../sim/scenario/validate-service-workload.ts';
import type { Workloads } from '../../../sim/scenario/workloads/registry.ts';

const explainer: OutageExplainer = {
  partial: () => ({ reason: 'node-failure', cause: 'one is down', objects: [] }),
  full: () => ({ reason: 'eviction', cause: 'all are down', remedy: 'add one', objects: [] }),
  obstacle: () => undefined,
};

/** Measures one request every 100 ms: `.` succeeds, a letter fails at that endpoint, `-` finds no endpoint. */
function measure(requests: string, endpoints = 'abc'): Measurement | undefined {
  const tracker = new OutageTracker(100, explainer);
  for (const [i, result] of [...requests].entries()) {
    const sentMillis = 100 * i;
    if (result === '.') tracker.succeeded(sentMillis);
    else if (result === '-') tracker.failed({ sentMillis, tried: [], inRotation: [], error: '' });
    else tracker.failed({ sentMillis, tried: [result], inRotation: [...endpoints], error: '' });
  }
  return tracker.finish();
}

describe('the measurement of a Service', () => {
  it('starts at the first answer', () => {
    expect(measure('-----')).toBeUndefined();
    expect(measure('---..')).toMatchObject({
      firstAnswerMillis: 300,
      requests: 2,
      availability: 1,
      outages: [],
    });
  });

  it("blames a dependency that fails the surviving pods, and records the loss of the Service's own", () => {
    const diagnosis = { reason: 'dependency', cause: '', objects: [] };
    const lost = { ...diagnosis, reason: 'node-failure', details: { replicas: 1 } };
    const explain = (request) => request.diagnosis ?? lost;
    const tracker = new OutageTracker(500, { partial: explain, full: explain, obstacle: () => undefined });
    tracker.succeeded(0);
    for (const [i, ip] of [...'abaaab'].entries())
      tracker.failed({
        sentMillis: 500 * (i + 1),
        tried: [ip],
        inRotation: ['a', 'b'],
        error: '',
        ...(ip === 'b' && { diagnosis }),
      });
    expect(tracker.finish()?.outages).toMatchObject([
      { reason: 'dependency', concurrent: { reason: 'node-failure', startMillis: 1500, endMillis: 3000 } },
    ]);
  });

  it('reports dead endpoints among live ones as one partial outage', () => {
    expect(measure('.ab.ab.ab.')).toMatchObject({
      availability: 0.4,
      longestOutageMillis: 0,
      outages: [{ extent: 'partial', startMillis: 100, endMillis: 900, failures: 6, cause: 'one is down' }],
    });
  });

  it('reports a full outage from the first failure once every endpoint has failed', () => {
    expect(measure('.abcab---.')).toMatchObject({
      longestOutageMillis: 800,
      outages: [{ extent: 'full', startMillis: 100, endMillis: 900, failures: 8, cause: 'all are down' }],
    });
  });

  it('reports a full outage if the proxy never learns about the live endpoint', () => {
    expect(measure(`.${'a'.repeat(20)}`, 'ab')?.outages).toMatchObject([{ extent: 'full', ongoing: true }]);
  });

  it('bounds the outages and the series, and keeps the longest outage and all counts', () => {
    const { outages, outagesOmitted, longestOutageMillis, series, failures } = measure(
      `${'.-'.repeat(1000)}---.`,
    )!;
    expect([outages.length, outagesOmitted, longestOutageMillis, failures]).toEqual([100, 900, 400, 1003]);
    expect(series.intervalMillis).toBe(1000);
    expect(series.failures.slice(0, 2)).toEqual([5, 5]);
  });

  it('is summed over the runs of a sweep', () => {
    const tally = {};
    for (const [seed, requests] of [
      [3, '.--.'],
      [2, '.--.'],
      [1, '.-'],
    ] as const)
      tallyServices(tally, seed, [{ service: 'web', status: 'measured', ...measure(requests)! }]);
    tallyServices(tally, 4, [{ service: 'web', status: 'never-answered', reason: '' }]);
    expect(tallyLines(tally)).toEqual([
      'service web: 50% available, longest outage 0.2 s (seed 2), not measured in 1 of the runs',
    ]);
  });

  it('is printed with causes and remedies', () => {
    expect(serviceLines([{ service: 'default/web', status: 'measured', ...measure('.--')! }])).toEqual([
      '  service    default/web: 33.33% available (2 of 3 requests failed), longest outage 0.2 s',
      '             down for 0.2 s from 0.1 s until the run ended: all are down',
      '               remedy: add one',
    ]);
  });
});

describe('the measurement of a client with a rate', () => {
  const overload = (cause) => ({ reason: 'overload', cause, objects: [] });
  const explain = (request) => request.diagnosis;

  /** Each phase has its intervals of 100 ms, and the successes and failures of each, with their cause. */
  function measureRate(...phases) {
    const tracker = new OutageTracker(100, { ...explainer, partial: explain, full: explain }, true);
    const intervals = phases.flatMap(([count, ...results]) => Array.from({ length: count }, () => results));
    for (const [i, [successes, failures = 0, cause = 'full']] of intervals.entries()) {
      const route = { sentMillis: 100 * i, tried: ['a'], inRotation: ['a'], isPartial: successes > 0 };
      const failure = failures === 0 ? undefined : { ...route, error: '', diagnosis: overload(cause) };
      tracker.record(100 * i, successes, failure, failures);
    }
    return tracker.finish()!;
  }

  it('has a full outage while most requests fail, despite a short recovery', () => {
    expect(measureRate([10, 5], [20, 5, 45], [2, 50], [8, 5, 45], [3, 5]).outages).toEqual([
      { ...overload('full'), extent: 'full', startMillis: 1000, endMillis: 4000, failures: 1260, lost: 0 },
    ]);
    expect(measureRate([10, 5], [20, 5, 45]).outages).toMatchObject([{ extent: 'full', ongoing: true }]);
  });

  it('has a partial outage if about half of the requests fail', () => {
    expect(measureRate([1, 5], [20, 24, 26], [20, 26, 24])).toMatchObject({
      longestOutageMillis: 0,
      outages: [{ extent: 'partial', failures: 1000 }],
    });
  });

  it('gives an outage the cause of most of its failures', () => {
    const { outages } = measureRate([1, 5], [3, 0, 9], [9, 0, 9, 'late'], [3, 0, 9]);
    expect(outages).toMatchObject([{ cause: 'late' }]);
  });
});

describe('bounds on Services', () => {
  const longestOutageBound = (millis) =>
    scenarioLimits({ 'longest-outage': `${millis}ms` }, [{ name: 'web' }]);
  const availabilityBound = (share) => scenarioLimits({ availability: `${100 * share}%` }, [{ name: 'web' }]);

  function messagesOf(limits, requests: string): readonly string[] {
    const measurement = measure(requests);
    const outcome =
      measurement === undefined
        ? ({ status: 'never-answered', reason: 'no pods' } as const)
        : ({ status: 'measured', ...measurement } as const);
    const run = { services: [{ service: 'default/web', ...outcome }], nowMillis: 0, hasEndedEarly: false };
    const { readings } = new RunMeters().measure({ ...run, raft: 'none' });
    return checkBounds(limits, readings, run).violations.map(({ message }) => message);
  }

  it('limit full outages only', () => {
    expect(messagesOf(longestOutageBound(200), '.--.a.a.a.')).toEqual([]);
    expect(messagesOf(longestOutageBound(200), '.---.')).toEqual([
      'Service default/web was down for 0.3 s from 0.1 s, longer than 0.2 s: all are down',
    ]);
  });

  it('limit the share of failed requests', () => {
    expect(messagesOf(availabilityBound(0.75), '.a..')).toEqual([]);
    expect(messagesOf(availabilityBound(0.8), '.a..')).toEqual([
      'Service default/web answered 75% of the requests, less than 80%: one is down',
    ]);
  });

  it.each([
    [{ availability: '99%' }, [{ availability: '70%' }], 0],
    [{ availability: '70%' }, [{ availability: '99%' }], 1],
    [{}, [{ availability: '99%' }], 1],
    [{}, [undefined, { availability: '99%' }], 0],
  ])("are replaced by a client's own: %j %j", (shared, own, count) => {
    const bound = scenarioLimits(
      shared,
      own.map((bounds, i) => ({ name: i === 0 ? 'web' : 'db', bounds })),
    );
    expect(messagesOf(bound, '.a..')).toHaveLength(count);
  });

  it('fail if the Service never answered', () => {
    expect(messagesOf(longestOutageBound(200), '--')).toEqual([
      'Service default/web never answered: no pods',
    ]);
  });
});

describe('the rule that serves a URL', () => {
  const object = (kind, spec, namespace = 'default') => ({
    apiVersion: `${kind === 'Ingress' ? '' : 'gateway.'}networking.k8s.io/v1`,
    kind,
    metadata: { name: 'a', namespace },
    spec,
  });
  const to = (name, ...matches) => ({ backendRefs: [{ name, port: 80 }], matches });
  const route = (rules, hostnames?) =>
    object('HTTPRoute', { parentRefs: [{ name: 'a', namespace: 'edge' }], hostnames, rules });
  const backend = { service: { name: 'web', port: { number: 80 } } };
  const wildcard = object('Ingress', { rules: [{ host: '*.a.test', http: { paths: [{ backend }] } }] });
  const header = { headers: [{ name: 'X-Canary', value: '1' }] };
  const all = { allowedRoutes: { namespaces: { from: 'All' } } };

  it.each([
    ['web', wildcard, { host: 'b.a.test' }],
    [undefined, wildcard, { host: 'c.b.a.test' }],
    ['web', route([to('web')], ['*.a.test']), { host: 'c.b.a.test' }],
    [undefined, route([to('web', header)]), {}],
    ['web', route([to('canary', header), to('web'), to('later')]), {}],
    ['canary', route([to('web'), to('canary', header)]), { conditions: ['header x-canary=1'] }],
    ['web', route([to('writer', { method: 'POST' }), to('any'), to('web', { method: 'GET' })]), {}],
    [
      'debug',
      route([to('web'), to('debug', { queryParams: [{ name: 'd', value: '1' }] })]),
      { path: '/?d=1' },
    ],
    ['web', route([to('web')]), { host: 'b.a.test' }, { ...all, hostname: '*.a.test' }],
    [undefined, route([to('web')]), { host: 'b.test' }, { ...all, hostname: '*.a.test' }],
    [undefined, route([to('web')]), {}, { ...all, protocol: 'TCP' }],
    [undefined, route([to('web')]), {}, {}],
  ])('leads to %s (%#)', (name, one, url, listener = undefined) => {
    const state = { get: () => listener && object('Gateway', { listeners: [listener] }, 'edge') };
    const [rule] = bestRules(attachedRules(one, state), { host: '', path: '/', ...url });
    expect(rule?.backends[0].name).toBe(name);
  });
});

describe('the targets of the service workload', () => {
  const selector = { app: 'web' };
  const ports = [
    { port: 53, protocol: 'UDP' as const },
    { name: 'http', port: 80 },
  ];
  const web = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: { selector, ports } };

  it('use the first TCP port, and say why a Service cannot be tested', () => {
    expect(testedPort(web)).toMatchObject({ value: { port: 80 } });
    expect(testedPort(web, 53)).toMatchObject({ error: expect.stringContaining('no TCP port') });
    expect(testedPort({ spec: { ports } })).toMatchObject({ error: expect.stringContaining('no selector') });
    expect(testedPort({ spec: { type: 'ExternalName' } })).toMatchObject({
      error: expect.stringContaining('ExternalName'),
    });
  });

  it('must name existing Services and ports once', () => {
    const targets = [{ name: 'web' }, { name: 'web' }, { name: 'wbe' }, { name: 'web', port: 81 }];
    expect(errorsOf({ service: [...targets, { name: 'web', port: 'http', every: '0s' }] })).toEqual([
      'workload.service.1 repeats default/web; remove it',
      expect.stringContaining('2: the scenario creates no Service default/wbe; its Services are default/web'),
      'workload.service.3: Service default/web has no port 81; use 53 or 80',
      'workload.service.4.every is 0s; expected at least 10ms',
    ]);
  });

  it('are required by a bound on availability', () => {
    expect(errorsOf({})).toEqual([expect.stringContaining('expect.bounds.availability measures nothing')]);
  });

  function errorsOf(workload: Workloads): readonly string[] {
    const errors: string[] = [];
    const raw = { workload, expect: { always: [], bounds: { availability: '99%' } } };
    validateServiceWorkload(raw, { agents: 1, objects: [web] }, (path, text) =>
      errors.push(path.join('.') + text),
    );
    return errors;
  }
});
