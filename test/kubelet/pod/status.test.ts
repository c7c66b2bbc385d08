import { describe, expect, it } from 'vitest';

import { structNamed } from '../../../src/api/schema/library.ts';
import { strategicMerge } from '../../../src/api/patch/strategic-merge-patch.ts';
import type { PodStatus } from '../../../src/api/types/pod.ts';
import { keepingCompletedInitContainers } from '../../../src/kubelet/pod/final-states.ts';
import { statusPatch } from '../../../src/kubelet/pod/status-writer.ts';
import { buildPodStatus, qosClassOf } from '../../../src/kubelet/pod/status.ts';
import type { PodStatusInput } from '../../../src/kubelet/pod/status.ts';
import { exited, podOf, running, sandbox } from '../objects.ts';

const nowMillis = Date.UTC(2026, 10, 23, 12, 0, 0);

function statusOf(options: Partial<PodStatusInput> = {}): PodStatus {
  return buildPodStatus({
    pod: podOf(),
    hostIP: '127.0.0.1',
    runtimeName: 'process',
    podIPs: [sandbox.ip],
    sandbox,
    containers: [],
    waiting: new Map(),
    ready: new Set(),
    started: new Set((options.containers ?? []).map(({ id }) => id)),
    failure: undefined,
    resizing: { actual: new Map(), condition: undefined },
    terminated: false,
    previous: undefined,
    nowMillis,
    ...options,
  });
}

function conditionOf(status: PodStatus, type: string) {
  return status.conditions?.find((condition) => condition.type === type);
}

describe('pod status', () => {
  it('of a running, ready pod', () => {
    expect(statusOf({ containers: [running()], ready: new Set(['c0']) })).toEqual({
      phase: 'Running',
      conditions: [
        'PodReadyToStartContainers',
        'Initialized',
        'Ready',
        'ContainersReady',
        'PodScheduled',
      ].map((type) => ({ type, status: 'True', lastTransitionTime: '2026-11-23T12:00:00Z' })),
      hostIP: '127.0.0.1',
      hostIPs: [{ ip: '127.0.0.1' }],
      podIP: '127.20.0.2',
      podIPs: [{ ip: '127.20.0.2' }],
      startTime: '2026-11-23T12:00:00Z',
      containerStatuses: [
        {
          name: 'main',
          state: { running: { startedAt: '1970-01-01T00:00:01Z' } },
          lastState: {},
          ready: true,
          started: true,
          restartCount: 0,
          image: 'host',
          imageID: 'host',
          containerID: 'process://c0',
        },
      ],
      qosClass: 'BestEffort',
    });
  });

  it('keeps the restart count if the runtime has lost the latest attempt', () => {
    const previous = statusOf({ containers: [running(3)] });
    expect(statusOf({ containers: [exited(1, 2)], previous }).containerStatuses?.[0].restartCount).toBe(3);
  });

  it('of a container in CrashLoopBackOff', () => {
    const waiting = new Map([['main', { reason: 'CrashLoopBackOff', message: 'back-off 10s' }]]);
    const status = statusOf({ containers: [exited(1, 3)], waiting });
    expect(status.phase).toBe('Running');
    expect(status.containerStatuses?.[0]).toMatchObject({
      state: { waiting: { reason: 'CrashLoopBackOff' } },
      lastState: { terminated: { exitCode: 1, reason: 'Error', finishedAt: '1970-01-01T00:00:05Z' } },
      restartCount: 3,
      ready: false,
      started: false,
    });
    expect(conditionOf(status, 'Ready')).toMatchObject({
      status: 'False',
      reason: 'ContainersNotReady',
      message: 'containers with unready status: [main]',
    });
  });

  it('of a restarted container includes the last termination state', () => {
    const status = statusOf({ containers: [exited(9, 0), running(1)] });
    expect(status.containerStatuses?.[0]).toMatchObject({
      state: { running: {} },
      lastState: { terminated: { exitCode: 9, containerID: 'process://c0' } },
      restartCount: 1,
    });
  });

  const never = podOf({ spec: { restartPolicy: 'Never' } });
  const onFailure = podOf({ spec: { restartPolicy: 'OnFailure' } });
  const phases: readonly (readonly [string, Partial<PodStatusInput>, PodStatus['phase']])[] = [
    ['nothing started', {}, 'Pending'],
    ['no sandbox', { sandbox: undefined }, 'Pending'],
    ['running', { containers: [running()] }, 'Running'],
    ['exited, to be restarted', { containers: [exited(0)] }, 'Running'],
    ['failed, never restarted', { pod: never, containers: [exited(1)] }, 'Failed'],
    ['succeeded, never restarted', { pod: never, containers: [exited(0)] }, 'Succeeded'],
    ['failed, restarted on failure', { pod: onFailure, containers: [exited(1)] }, 'Running'],
    ['succeeded, restarted on failure', { pod: onFailure, containers: [exited(0)] }, 'Succeeded'],
    ['deleted after a clean exit', { containers: [exited(0)], terminated: true }, 'Succeeded'],
    ['deleted after a kill', { containers: [exited(137)], terminated: true }, 'Failed'],
    ['deleted before it started', { terminated: true }, 'Failed'],
    ['Failed is final', { containers: [running()], previous: { phase: 'Failed' } }, 'Failed'],
  ];
  it.each(phases)('phase: %s', (_name, options, phase) => {
    expect(statusOf(options).phase).toBe(phase);
  });

  it('reports the progress of init containers', () => {
    const initContainers = [{ name: 'setup', image: 'host' }];
    const pod = podOf({ spec: { initContainers } });
    const before = statusOf({ pod, containers: [running(0, 'setup')] });
    expect(before.phase).toBe('Pending');
    expect(before.initContainerStatuses).toMatchObject([{ name: 'setup', ready: false, started: true }]);
    expect(before.containerStatuses?.[0]?.state).toEqual({ waiting: { reason: 'PodInitializing' } });
    expect(conditionOf(before, 'Initialized')).toMatchObject({
      status: 'False',
      message: 'containers with incomplete status: [setup]',
    });
    const after = statusOf({ pod, containers: [exited(0, 0, 'setup'), running()], ready: new Set(['c0']) });
    expect([after.phase, conditionOf(after, 'Initialized')?.status]).toEqual(['Running', 'True']);
    expect(after.initContainerStatuses).toMatchObject([{ ready: true }]);
    const failed = {
      pod: podOf({ spec: { initContainers, restartPolicy: 'Never' } }),
      containers: [exited(1, 0, 'setup')],
    };
    expect(statusOf(failed).phase).toBe('Failed');
  });

  it('honors readiness gates, and fails after the active deadline', () => {
    const pod = podOf({ spec: { readinessGates: [{ conditionType: 'x.io/routed' }] } });
    const known = { pod, containers: [running()], ready: new Set(['c0']) };
    expect(conditionOf(statusOf(known), 'Ready')).toMatchObject({
      reason: 'ReadinessGatesNotReady',
      message: 'corresponding condition of pod readiness gate "x.io/routed" does not exist.',
    });
    const status = { conditions: [{ type: 'x.io/routed', status: 'True' as const }] };
    expect(conditionOf(statusOf({ ...known, pod: { ...pod, status } }), 'Ready')?.status).toBe('True');
    const late = statusOf({ ...known, failure: { reason: 'DeadlineExceeded', message: 'too long' } });
    expect(late).toMatchObject({ phase: 'Failed', reason: 'DeadlineExceeded' });
    expect(statusOf({ ...known, previous: late }).reason).toBe('DeadlineExceeded');
  });

  it('keeps transition times of unchanged conditions, and omits other components’ conditions', () => {
    const foreign = { type: 'DisruptionTarget', status: 'True' } as const;
    const before = statusOf({ containers: [running()] });
    const pod = podOf({ status: { conditions: [foreign] } });
    const after = statusOf({
      pod,
      containers: [running()],
      ready: new Set(['c0']),
      previous: before,
      nowMillis: nowMillis + 60_000,
    });
    expect(conditionOf(after, 'Initialized')?.lastTransitionTime).toBe('2026-11-23T12:00:00Z');
    expect(conditionOf(after, 'Ready')?.lastTransitionTime).toBe('2026-11-23T12:01:00Z');
    expect(after.conditions).not.toContainEqual(foreign);
    expect(after.startTime).toBe('2026-11-23T12:00:00Z');
  });

  it.each([
    ['BestEffort', {}],
    ['Burstable', { requests: { cpu: '1' } }],
    ['Burstable', { limits: { cpu: '1' } }],
    ['Guaranteed', { limits: { cpu: '1', memory: '1Gi' } }],
    ['Guaranteed', { limits: { cpu: '1', memory: '1Gi' }, requests: { cpu: '1000m', memory: '1024Mi' } }],
    ['Burstable', { limits: { cpu: '1', memory: '1Gi' }, requests: { cpu: '900m', memory: '1Gi' } }],
  ])('qosClass %s of %j', (qosClass, resources) => {
    expect(qosClassOf(podOf({ container: { resources } }))).toBe(qosClass);
  });
});

describe('statusPatch', () => {
  it.each(['podIPs', 'hostIPs'])('replaces the previous %s', (field) => {
    const [stored, desired] = [{ [field]: [{ ip: '10.0.0.1' }] }, { [field]: [{ ip: '10.0.0.2' }] }];
    const patch = { status: statusPatch(desired, stored) };
    expect(strategicMerge({ status: stored }, patch, structNamed('v1.Pod'))).toMatchObject({
      value: { status: desired },
    });
  });
});

describe('containers that were lost with their sandbox', () => {
  const pod = podOf({ spec: { restartPolicy: 'Never' } });

  it('fail a pod that must not restart them', () => {
    const previous = statusOf({ pod, containers: [running()] });
    expect(statusOf({ pod, previous })).toMatchObject({
      phase: 'Failed',
      containerStatuses: [{ state: { terminated: { exitCode: 137, reason: 'ContainerStatusUnknown' } } }],
    });
  });

  it('wait for a restart if the policy allows one', () => {
    const previous = statusOf({ containers: [running()] });
    expect(statusOf({ previous }).containerStatuses).toMatchObject([{ state: { waiting: {} } }]);
  });

  it('stay terminated while an init container runs again, until it fails', () => {
    const withInit = podOf({
      spec: { restartPolicy: 'OnFailure', initContainers: [{ name: 'init', image: 'host' }] },
    });
    const initStatus = (state, lastState = {}) => ({
      initContainerStatuses: [{ name: 'init', state, lastState }],
    });
    const [succeeded, failed] = [0, 1].map((exitCode) => ({ terminated: { exitCode } }));
    const next = (desired, stored) =>
      keepingCompletedInitContainers(withInit, desired, initStatus(stored)).initContainerStatuses[0].state;
    const backingOff = { waiting: { reason: 'CrashLoopBackOff' } };
    expect(next(initStatus({ running: {} }, succeeded), succeeded)).toEqual(succeeded);
    expect(next(initStatus(backingOff, failed), succeeded)).toEqual(failed);
    expect(next(initStatus(backingOff, failed), failed)).toEqual(backingOff);
  });
});

describe('a pod that is deleted while its node is down', () => {
  it('does not succeed because of an earlier attempt of its lost container', () => {
    const [{ name }] = podOf().spec.containers;
    const lost = {
      name,
      restartCount: 1,
      state: { running: {} },
      lastState: { terminated: { exitCode: 0 } },
    };
    const previous = { phase: 'Running', containerStatuses: [lost] };
    expect(statusOf({ previous, containers: [], terminated: true }).phase).toBe('Failed');
  });
});
