import { vi } from 'vitest';

import { NoHotLoop } from '../../../../sim/checks/checkers/no-hot-loop.ts';
import { kubeletRules } from '../../../../sim/checks/rules/kubelet.ts';
import { WriteChecker } from '../../../../sim/checks/rules/write-rule.ts';
import { Machine } from '../../../../sim/swarm/component/kubelet/machine.ts';
import { ForcedRestarts } from '../../../../src/kubelet/pod/forced-restarts.ts';
import { EmbeddedRuntime } from '../../../../src/kubelet/runtime/embedded-runtime.ts';
import { firstViolation } from '../checker-facts.ts';
import { nodeOf, podOf, sampled, stored } from '../cluster-facts.ts';
import { createPod, runKubelet, stubborn } from '../../swarm/component/kubelet-runs.ts';
import type { CasesOfExemptions } from './cases.ts';

/** Runs the kubelet while a spy makes it misbehave. */
async function runWith(spy, timeline, component?: string) {
  try {
    return await runKubelet(timeline, component);
  } finally {
    spy.mockRestore();
  }
}

function violationsOf(checker, facts): string[] {
  const message = firstViolation(checker, facts);
  return message === undefined ? [] : [message];
}

const exit = (at: string, code: number, container = 0) => ({ at, exit: { container, code } });
const fail = (at: string, target: string, verb: string, length = '2s') => ({
  at,
  fault: { effect: 'fail', target, verb, for: length },
});

const statusChecker = () => new WriteChecker(kubeletRules.find(({ name }) => name === 'pod-status-advances'));

/** Returns the facts of a status patch that is stored at `atMillis`. A delayed one gets no response. */
function patched(atMillis: number, name: string, restartCount: number, isDelayed = false) {
  const pod = podOf(name, { nodeName: 'a' }, {}, { containerStatuses: [{ name: 'main', restartCount }] });
  const request = {
    user: 'system:node:a',
    verb: 'patch',
    sentAtMillis: atMillis - (isDelayed ? 500 : 1),
    outcome: { atMillis, status: isDelayed ? undefined : 200 },
  };
  return [atMillis, stored(pod, 'MODIFIED', request)];
}

function misreportExitCodes() {
  const { listContainers } = EmbeddedRuntime.prototype;
  return vi.spyOn(EmbeddedRuntime.prototype, 'listContainers').mockImplementation(async function (sandboxId) {
    const containers = await listContainers.call(this, sandboxId);
    return containers.map((one) => (one.exitCode === 1 ? { ...one, exitCode: 3 } : one));
  });
}

function repeatFirstRuns() {
  return vi
    .spyOn(ForcedRestarts.prototype, 'addTo')
    .mockImplementation(async (containers) =>
      containers.map((one) =>
        one.state === 'Exited' && one.attempt === 0 ? { ...one, forcedRestart: 'container' } : one,
      ),
    );
}

const probedJob = (at: string, name: string, periodSeconds: number) =>
  createPod(
    at,
    name,
    { restartPolicy: 'OnFailure' },
    { livenessProbe: { httpGet: { port: 80 }, failureThreshold: 1, periodSeconds } },
  );
/** The runtime removes a container's writable layer before it reports the exit. */
const slowExits = {
  at: '5s',
  fault: { effect: 'slow-request', target: 'disk', verb: 'removeTree', for: '1s', delay: '3s' },
};

const recordNoStops = () => vi.spyOn(ForcedRestarts.prototype, 'beforeStop').mockResolvedValue();
/** The probe fails at 10 s, and the kubelet is killed during the grace period. */
const interruptedStop = [
  createPod('0s', 'a', {}, { ...stubborn, livenessProbe: { httpGet: { port: 80 }, failureThreshold: 1 } }),
  { at: '5s', unhealthy: { kind: 'liveness', for: '10s' } },
  { at: '20s', restart: { how: 'kill', after: '1s' } },
];

const mountingSubPath = (subPath: string) =>
  createPod(
    '0s',
    'a',
    { volumes: [{ name: 'config', configMap: { name: 'config' } }] },
    {
      volumeMounts: [
        { name: 'config', mountPath: '/all' },
        { name: 'config', mountPath: '/one', subPath },
      ],
    },
  );
const addKeyB = { at: '10s', patch: { resource: 'configmaps', object: 0, patch: { data: { b: '1' } } } };

/** Puts a directory in the place of a key at 5 s. */
function hideKey(key: string) {
  const { runKubelet: run } = Machine.prototype;
  return vi.spyOn(Machine.prototype, 'runKubelet').mockImplementationOnce(function (...args) {
    this.run.after(5000, () => {
      const { mounts } = this.processes.running()[0].plan.config;
      const path = `${mounts.find(({ containerPath }) => containerPath === '/all').hostPath}/${key}`;
      this.writeFile(path, '');
      this.writeFile(`${path}/file`, 'text');
    });
    return run.apply(this, args);
  });
}

const rejected = (nodeName: string) =>
  stored(podOf('p', { nodeName }, {}, { reason: 'Evicted' }), 'MODIFIED');
const rejectionLoop = (nodeName: string) => [
  ...Array.from({ length: 100 }, () => rejected(nodeName)),
  sampled(),
];
const taints = [{ key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' }];

export const kubeletCases: CasesOfExemptions = {
  'exempt-delayed-pod-status': {
    violation: /lowered the restart count/,
    needs: () =>
      runKubelet([
        createPod('0s', 'a'),
        {
          at: '5s',
          fault: { effect: 'late', target: 'pods', verb: 'patch', times: 1, for: '5s', delay: '20s' },
        },
        exit('5s', 1),
      ]),
    otherObject: () =>
      violationsOf(statusChecker(), [
        ...patched(1000, 'a', 1),
        ...patched(2000, 'b', 1, true),
        ...patched(3000, 'a', 0),
      ]),
    otherTime: () =>
      violationsOf(statusChecker(), [
        ...patched(1000, 'a', 1, true),
        ...patched(2000, 'a', 2),
        ...patched(3000, 'a', 3),
        ...patched(4000, 'a', 0),
      ]),
  },

  'exempt-lost-container-run': {
    violation: /ran again|has a wrong exit code/,
    needs: () =>
      runKubelet([
        fail('0s', 'pods', 'patch', '6s'),
        createPod('0s', 'a', { restartPolicy: 'Never' }),
        { at: '5s', restart: { how: 'crash', after: '2s' } },
      ]),
    otherObject: () =>
      runWith(misreportExitCodes(), [
        createPod('0s', 'a', { restartPolicy: 'Never' }),
        createPod('2s', 'b'),
        fail('5s', 'runtime', 'stopContainer'),
        { at: '5s', delete: { resource: 'pods', object: 'default/b' } },
        exit('6s', 1),
      ]),
    otherTime: () =>
      runWith(misreportExitCodes(), [
        fail('0s', 'runtime', 'runPodSandbox'),
        createPod('0s', 'a', { restartPolicy: 'Never' }),
        exit('25s', 1),
      ]),
  },

  'exempt-probed-after-exit': {
    violation: /ran again/,
    needs: () => runKubelet([probedJob('0s', 'a', 1), slowExits, exit('5s', 0)]),
    otherObject: () =>
      runWith(repeatFirstRuns(), [
        probedJob('0s', 'a', 1),
        createPod('2s', 'b', { restartPolicy: 'OnFailure' }),
        slowExits,
        exit('5s', 0),
        exit('5500ms', 0),
      ]),
    otherTime: () => runWith(repeatFirstRuns(), [probedJob('0s', 'a', 60), slowExits, exit('5s', 0)]),
  },

  'exempt-subpath-directory': {
    violation: /config\/[ab] is outdated/,
    needs: () => runKubelet([mountingSubPath('b'), addKeyB], 'kubelet-volumes'),
    otherObject: () => runWith(hideKey('b'), [mountingSubPath('c'), addKeyB], 'kubelet-volumes'),
    otherTime: () => runWith(hideKey('a'), [mountingSubPath('a')], 'kubelet-volumes'),
  },

  'exempt-forgotten-stop': {
    violation: /which has not ended/,
    needs: () => runKubelet([...interruptedStop, fail('5s', 'disk', 'rename', '10s')]),
    otherObject: () =>
      runWith(recordNoStops(), [
        ...interruptedStop,
        createPod('2s', 'b', { restartPolicy: 'Never' }),
        fail('5s', 'disk', 'rename'),
        exit('5s', 0, 1),
      ]),
    otherTime: () =>
      runWith(recordNoStops(), [...interruptedStop, { at: '15s', disk: { fault: 'full', for: '2s' } }]),
  },

  'exempt-untainted-pressure': {
    violation: /^66 changes/,
    needs: () => violationsOf(new NoHotLoop(), [stored(nodeOf('a')), ...rejectionLoop('a')]),
    otherObject: () =>
      violationsOf(new NoHotLoop(), [
        stored(nodeOf('a')),
        stored(nodeOf('b', { taints })),
        rejected('a'),
        ...rejectionLoop('b'),
      ]),
    otherTime: () =>
      violationsOf(new NoHotLoop(), [
        ...Array.from({ length: 61 }, (_, second) => [1000 * second, rejected('a')]).flat(),
        ...rejectionLoop('a'),
      ]),
  },
};
