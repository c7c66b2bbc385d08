import { describe, expect, it } from 'vitest';

import { violationLines } from '../../../sim/runner/report-text.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { linkText, shorten } from '../../../sim/scenario/chain/link.ts';
import { groupsPerSourceMax, Symptoms } from '../../../sim/scenario/chain/symptoms.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { service, workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';

describe('symptoms', () => {
  function shown(...occurrences) {
    const symptoms = new Symptoms();
    for (const [seconds, fields] of occurrences)
      symptoms.add({ source: 'log', subject: 'a', what: 'failed', ...fields }, 1000 * seconds);
    return symptoms.links(100_000).map((link) => `${link.atMillis / 1000} ${linkText(link)}`);
  }

  it('are grouped despite names and numbers', () => {
    expect(shown([20, { error: 'web-bcdfg took 3 s' }], [30, { error: 'web-x7k2p took 4 s' }])).toEqual([
      '20 a: failed: web-x7k2p took 4 s (2 times, until 30.0 s)',
    ]);
  });

  it('share a link only if they occur together', () => {
    const at = (seconds, subject) => [seconds, { subject }];
    expect(shown(at(20, 'a'), at(20.1, 'b'), at(40, 'c'))).toEqual(['20 a, b: failed', '40 c: failed']);
    expect(shown(...[...'abcdefg'].map((name, i) => at(20 + i, name))).slice(3)).toEqual([
      '23 d: failed',
      '24 e, f, g, at different times: failed (until 26.0 s)',
    ]);
  });

  it('of the start-up are omitted, unless they remain', () => {
    expect(shown([1], [2])).toEqual([]);
    expect(shown([1], [50])).toEqual(['50 a: failed']);
    expect(shown([1, { isCurrent: () => true }])).toEqual(['1 a: failed']);
  });

  it('show an error once, although components pass it on', () => {
    const rejected = { source: 'request', what: 'rejected', error: 'exceeded quota' };
    expect(shown([20, { error: 'sync: exceeded quota' }], [21, rejected])).toEqual([
      '21 a: rejected: exceeded quota',
    ]);
  });

  it('are bounded', () => {
    const flood = Array.from({ length: groupsPerSourceMax }, (_, i) => [30, { what: 'x'.repeat(i + 1) }]);
    expect(shown([20], ...flood)).toEqual(['30 a: x', '30 a: xx']);
    expect(shorten(`a\n\u001B${'b'.repeat(99)}c`, 8)).toBe('a bb … bbbc');
  });
});

describe('the chain of a failed run', () => {
  const base = {
    name: 'chain',
    cluster: { servers: 1, agents: 1, 'control-plane': 'lean' },
    objects: [workload('web', { container: { resources: { limits: { cpu: '3', memory: '100Mi' } } } })],
    expect: { finally: [{ 'pods-running': { count: 9 } }], within: '1s' },
    duration: '15s',
  };
  const store = {
    objects: undefined,
    workload: { kv: { clients: 2, keys: 2 } },
    expect: { bounds: { 'write-gap': '3s' } },
  };
  const urgent = workload('urgent', {
    pod: { priorityClassName: 'system-cluster-critical' },
    container: { resources: { requests: { cpu: '3' } } },
  });
  const quota = {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'q' },
    spec: { hard: { pods: '1' } },
  };

  it('continues to the end of an outage', async () => {
    const fields = {
      objects: [...base.objects, service('web')],
      workload: { service: [{ name: 'web' }] },
      timeline: [{ at: '8s', crash: 'agents' }],
      expect: { bounds: { 'longest-outage': '1s' } },
    };
    const scenario = readScenario(JSON.stringify({ ...base, ...fields }), 'chain.yaml', '.');
    const { chain } = await simulate(scenario, { seed: 1, engine });
    expect(chain.map(linkText).join()).toMatch(/Service default.web: down.*NotReady.*longest-outage/);
  });

  it.each([
    ['nothing in a healthy cluster', {}, /^.* violated [^]*$/],
    ['an alarm', { ...store, cluster: { store: 1, 'quota-bytes': 1024 } }, /store: NOSPACE alarm.*quota/],
    [
      'a lost quorum',
      { ...store, cluster: { store: 3 }, timeline: [{ at: '3s', crash: 'followers' }] },
      /3.0 s +step +crash: followers .*on server.*\n.*no quorum: 1 of 3/,
    ],
    [
      'a slow majority',
      {
        ...store,
        cluster: { store: 3 },
        timeline: [{ at: '3s', disk: { host: 'followers', 'slow-sync': '7s' } }],
      },
      /server-\d, server-\d: the store's log waits for the disk/,
    ],
    [
      "a node's full disk",
      { timeline: [{ at: '5s', disk: { host: 'agents', room: '2GiB' } }] },
      /room: 2GiB[^]*DiskPressure/,
    ],
    [
      'a slow disk',
      {
        cluster: { servers: 1, agents: 1, timing: 'fast-failover' },
        timeline: [{ at: '5s', disk: { host: 'servers', 'slow-sync': '6s' } }],
      },
      /slow-sync: 6s[^]*kube-controller-manager.*no live holder of the Lease/,
    ],
    [
      'a behaviour',
      { behaviours: [{ image: 'web', memory: [{ use: '1Mi' }, { at: '5s', use: '200Mi' }] }] },
      /^.* 5.0 s +behaviour memory: {at: 5s, use: 200Mi}.*\n.*default\/web.*OOMKilled/,
    ],
    [
      'a preemption',
      { timeline: [{ at: '5s', apply: urgent }] },
      /apply: Deployment urgent.*\n.*urgent: preempt.*\n.*web: PreemptionByScheduler/,
    ],
    [
      'rejected requests',
      {
        objects: [...base.objects, quota],
        timeline: [{ at: '5s', scale: { deployment: 'web', replicas: 9 } }],
      },
      /^.*step +scale.*\n.*create pods: rejected with 403.*exceeded quota.* times.*\n.* violated /,
    ],
  ])('shows %s', async (_, fields, expected) => {
    const scenario = readScenario(JSON.stringify({ ...base, ...fields }), 'chain.yaml', '.');
    const report = await simulate(scenario, { seed: 1, engine });
    expect(violationLines(report).join('\n')).toMatch(expected);
    expect(report.chain.at(-1)).toMatchObject({ kind: 'violation', atMillis: report.violations[0].atMillis });
  });
});
