import { describe, expect, it } from 'vitest';

import { Always } from '../../../sim/checks/assertions/always.ts';
import { CelMonitor, validateExpression } from '../../../sim/checks/assertions/cel-monitor.ts';
import { Eventually, type Start } from '../../../sim/checks/assertions/eventually.ts';
import { Finally } from '../../../sim/checks/assertions/finally.ts';
import { observerOf, type Monitor } from '../../../sim/checks/assertions/monitor.ts';
import { PodsRunning } from '../../../sim/checks/assertions/pods-running.ts';
import { ObservationBus, type Checker } from '../../../sim/cluster/observations.ts';
import { podProblems } from '../../../sim/cluster/pod-problems.ts';
import type { Fact } from './checker-facts.ts';

const running = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };

function stored(apiVersion, kind, name, rest = {}, change = 'MODIFIED'): Fact {
  const metadata = { name, namespace: 'default', uid: `${kind}-${name}`, labels: { app: name[0] } };
  return { type: 'object-changed', change, revision: 1, object: { apiVersion, kind, metadata, ...rest } };
}

const pod = (name, status?, change?) =>
  stored('v1', 'Pod', name, { spec: { nodeName: 'agent-1', containers: [{ name: 'c' }] }, status }, change);

const process = (name, change = 'started', ready = true): Fact => ({
  type: 'container-changed',
  change,
  process: {
    node: 'agent-1',
    pid: 1,
    podUid: `Pod-${name}`,
    namespace: 'default',
    pod: name,
    container: 'c',
    ready,
  },
});

const up = (name) => [pod(name, running), process(name)];
const replicas = (count) => stored('apps/v1', 'Deployment', 'web', { spec: { replicas: count } });
const threeReplicas = () => new CelMonitor("object('Deployment', 'web').spec.replicas == 3", 'cel');
const tick = (): Fact => ({ type: 'tick' });

/** Delivers facts to a checker. A number sets the time, and a function is called with it. */
function run(checker: Checker, facts): ObservationBus {
  let now = 0;
  const bus = new ObservationBus(() => now, [checker]);
  for (const fact of facts.flat()) {
    if (typeof fact === 'number') now = fact;
    else if (typeof fact === 'function') fact(now);
    else bus.emit(fact);
  }
  return bus;
}

function verdict(monitor: Monitor, ...facts): true | string {
  run(observerOf(monitor), facts);
  return monitor.holds || monitor.explain().message;
}

describe('pods-running', () => {
  const pods = (options, ...facts) => verdict(new PodsRunning(options, { seesProcesses: true }), ...facts);

  it('requires the given number of running pods and no pending ones', () => {
    expect(pods({ count: 2 }, up('p'), up('q'))).toBe(true);
    expect(pods({ count: 3 }, up('p'), up('q'))).toBe('2 of 3 pods are running');
    expect(pods({}, up('p'), pod('r'))).toBe(
      '1 pods are running: Pod default/r: Pending: the kubelet of agent-1 has not reported on it',
    );
    expect(pods({ count: 1 }, up('p'), pod('r'), pod('r', undefined, 'DELETED'))).toBe(true);
    expect(pods({ count: 0, labels: { app: 'x' } }, up('p'))).toBe(true);
    expect(pods({ count: 0, namespace: 'other' }, up('p'))).toBe(true);
  });

  it('tolerates a replaced evicted pod and a succeeded pod, but no other failed pod', () => {
    const failed = (reason) => [...up('p'), pod('r', { phase: 'Failed', reason })];
    expect(pods({ count: 1 }, failed('Evicted'), pod('s', { phase: 'Succeeded' }))).toBe(true);
    expect(pods({ count: 2 }, failed('Evicted'))).toBe('1 of 2 pods are running');
    expect(pods({}, failed('Evicted'))).toContain('default/r: Failed: Evicted');
    expect(pods({ count: 1 }, failed('OutOfcpu'))).toContain('default/r: Failed: OutOfcpu');
  });

  it('does not trust the status of a pod whose containers are gone', () => {
    expect(pods({ count: 1 }, up('p'), process('p', 'ended'))).toBe(
      '0 of 1 pods are running: Pod default/p: its status is Running, but its containers are not running on agent-1',
    );
    expect(verdict(new PodsRunning({ count: 1 }, { seesProcesses: false }), pod('p', running))).toBe(true);
  });

  it('allows other pods with bounds', () => {
    expect(pods({ 'at-least': 1 }, up('p'), pod('r'))).toBe(true);
    expect(pods({ 'at-least': 2 }, up('p'))).toBe('1 pods are running, fewer than 2');
    expect(pods({ 'at-most': 1 }, up('p'), up('q'))).toBe('2 pods are running, more than 1');
  });
});

describe('pod problems', () => {
  const reasonOf = (status) =>
    podProblems(run(new Always(threeReplicas(), undefined), [pod('p', status)]).state)[0].reason;

  it("gives the scheduler's and the containers' reasons", () => {
    const unschedulable = {
      type: 'PodScheduled',
      status: 'False',
      reason: 'Unschedulable',
      message: '0/1 nodes',
    };
    expect(reasonOf({ phase: 'Pending', conditions: [unschedulable] })).toBe(
      'Pending: Unschedulable: 0/1 nodes',
    );
    const crashing = {
      name: 'c',
      restartCount: 2,
      state: { waiting: { reason: 'CrashLoopBackOff' } },
      lastState: { terminated: { exitCode: 137, reason: 'OOMKilled' } },
    };
    expect(reasonOf({ phase: 'Pending', initContainerStatuses: [crashing] })).toBe(
      'Pending: init container c: CrashLoopBackOff; exited with code 137 (OOMKilled); restarts: 2',
    );
  });
});

describe('CEL conditions', () => {
  const cel = (expression, ...facts) => verdict(new CelMonitor(expression, 'cel'), ...facts);

  it('distinguishes what runs from what is reported', () => {
    const facts = [...up('p'), pod('pp', running), pod('q', running), process('q', 'started', false)];
    expect(cel("pods.all(p, p.hasCondition('Ready')) && size(containers) == 2", facts)).toBe(true);
    expect(cel("pods.filter(p, p.isRunning()).map(p, p.metadata.name) == ['p', 'q']", facts)).toBe(true);
    expect(cel("pods.filter(p, p.isServing()).map(p, p.metadata.name) == ['p']", facts)).toBe(true);
    expect(cel("size(pods.withLabels({'app': 'p'})) == 3", facts)).toMatch(/== 3` is false$/);
  });

  it('finds custom resources, also under the name of a built-in kind', () => {
    const spec = { group: 'example.com', names: { kind: 'Deployment' } };
    const facts = [
      stored('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'd', { spec }),
      stored('example.com/v1', 'Deployment', 'mine'),
    ];
    expect(cel("size(objects('Deployment.example.com')) == 1 && deployments == []", facts)).toBe(true);
  });

  it('does not hold for a misspelt kind, name or field', () => {
    expect(cel("objects('Deploymnt') == []", replicas(3))).toContain(
      'no kind Deploymnt; did you mean Deployment?',
    );
    expect(cel("object('Deployment', 'wep') != null", replicas(3))).toContain(
      'no Deployment wep; did you mean web?',
    );
    expect(cel('deployments.all(d, d.spec.replica > 0)', replicas(3))).toContain('no such key: replica');
  });

  it('rejects unknown variables and results that are not conditions', () => {
    expect(validateExpression('size(podz) > 0')).toContain("undeclared reference to 'podz'");
    expect(validateExpression('size(pods)')).toContain('the result has type int');
    expect(validateExpression('size(pods) > 0')).toBeUndefined();
  });
});

describe('always', () => {
  it('applies from when the condition first holds, and names the change that broke it', () => {
    const facts = [replicas(1), 10, replicas(3), 20, replicas(2)];
    expect(run(new Always(threeReplicas(), undefined), facts).violations).toMatchObject([
      {
        atMillis: 20,
        objects: ['Deployment default/web'],
        operations: [{ description: 'Deployment default/web was modified' }],
      },
    ]);
  });

  it('suggests `from` if the condition held only before its objects existed', () => {
    const messageOf = (...facts) => {
      const monitor = new CelMonitor('deployments.all(d, d.spec.replicas == 3)', 'cel');
      return run(new Always(monitor, undefined), [tick(), ...facts]).violations[0].message;
    };
    expect(messageOf(replicas(1))).toContain('set `from`');
    expect(messageOf(replicas(3), replicas(1))).not.toContain('set `from`');
  });

  it('applies from `from` if it is set', () => {
    const facts = [replicas(3), replicas(1), 4, tick(), 5, tick()];
    expect(run(new Always(threeReplicas(), 5), facts).violations).toMatchObject([{ atMillis: 5 }]);
  });

  it('fails if the condition never holds', () => {
    const always = new Always(threeReplicas(), undefined);
    run(always, [replicas(1)]);
    expect(always.finalViolation(9)?.message).toMatch(/^never held: /);
  });
});

describe('eventually', () => {
  const timesOf = (start: Start, facts) => {
    const eventually = new Eventually(threeReplicas(), 100, start);
    const all = facts.map((fact) => (fact === 'last step' ? (now) => eventually.stepsEnded(now) : fact));
    return run(eventually, all).violations.map(({ atMillis }) => atMillis);
  };

  it('counts from the last step', () => {
    const start: Start = { type: 'last-step' };
    const before = [replicas(3), replicas(1), 500, 'last step'];
    expect(timesOf(start, [...before, 600, replicas(3), 601, replicas(1), 900, tick()])).toEqual([]);
    expect(timesOf(start, [...before, 601, replicas(3)])).toEqual([600]);
  });

  it('counts from a time', () => {
    expect(timesOf({ type: 'time', millis: 50 }, [replicas(3), 40, replicas(1), 200, tick()])).toEqual([150]);
  });

  it('counts from each state in which `whenever` holds', () => {
    const monitor = new CelMonitor("object('Deployment', 'web').spec.replicas == 0", 'cel');
    const facts = [replicas(0), 90, replicas(3), 300, replicas(0), 350, replicas(1), 450, tick()];
    expect(timesOf({ type: 'whenever', monitor }, facts)).toEqual([400]);
  });
});

describe('finally with stays', () => {
  it('restarts its time when the condition is interrupted, until the deadline', () => {
    const statusAt = (now, deadline) => {
      const final = new Finally(threeReplicas(), 100);
      run(final, [replicas(3), 50, replicas(2), 60, replicas(3)]);
      return final.status(now, 10, deadline);
    };
    expect([statusAt(159, 60), statusAt(160, 60), statusAt(160, 59)]).toEqual(['staying', 'met', 'unmet']);
  });
});
