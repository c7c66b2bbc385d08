import { vi } from 'vitest';

import { gangLabels } from '../../../../src/scheduler/cycle/gang.ts';
import { PodWriter } from '../../../../src/scheduler/driver/pod-writer.ts';
import { JobAdmission } from '../../../../src/scheduler/jobs/admission/job-admission.ts';
import { elasticAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import { JobCluster } from '../../../../src/scheduler/jobs/job-cluster.ts';
import { SchedulingQueue } from '../../../../src/scheduler/queue.ts';
import type { CasesOfExemptions } from './cases.ts';
import { nodeAndVolumeCases } from './scheduling-nodes-and-volumes.ts';
import { create, fail, node, patch, pod, remove, tamper, violationsOf } from './scheduling-runs.ts';

const scheduler = (timeline, duration = '20s') => ({
  component: 'scheduler',
  settings: { extender: 'none' },
  timeline,
  duration,
});
const queue = (timeline, duration = '20s', policy = 'fcfs') => ({
  ...scheduler(timeline, duration),
  component: 'scheduler-queue',
  policy,
});

/** Returns a Job whose pods form a gang of two. */
function gang(name: string, spec = {}, annotations = {}) {
  const metadata = { labels: { app: name, ...gangLabels(name, 2) }, annotations };
  const template = pod(name, { restartPolicy: 'Never', ...spec }, metadata);
  return { metadata: { name }, spec: { parallelism: 2, template } };
}

/** Returns a pod to the queue without an attempt. */
function neverTry(name: string) {
  const { pop } = SchedulingQueue.prototype;
  return vi.spyOn(SchedulingQueue.prototype, 'pop').mockImplementation(function (nowMillis) {
    const entry = pop.call(this, nowMillis);
    if (entry?.pod.name !== name) return entry;
    this.returnUnschedulable(entry, Infinity);
    return this.pop(nowMillis);
  });
}

const missEvents = () => tamper(SchedulingQueue.prototype, 'onEvent', () => {});

/** Lets the periodic retry of unschedulable pods come ten minutes late. */
const delayRetry = () =>
  tamper(SchedulingQueue.prototype, 'returnUnschedulable', (requeue, entry, now, rejectors) =>
    requeue(entry, now + 600_000, rejectors),
  );

const spreadOverZones = {
  topologySpreadConstraints: [
    {
      maxSkew: 1,
      topologyKey: 'zone',
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector: { matchLabels: { app: 'web' } },
    },
  ],
};
const submitSpreadGang = (seconds: number) => create(seconds, 'jobs', gang('web', spreadOverZones));
const violatesSpread = /the gang of default\/web-\d was placed, but .* exceeds maxSkew/;

/** Hides the node `b` from the queue policy, which therefore puts a whole gang on `a`. */
const hideNode = () =>
  tamper(JobCluster.prototype, 'setNode', (setNode, one) => one.metadata.name === 'b' || setNode(one));

/** Half of the attempts wait at Permit until their timeout, so some of these pods do. */
const heldAtPermit = [
  create(0, 'nodes', node('a', 12)),
  { at: '0s', 'break-hook': { hook: 'wait', for: '40s' } },
  ...Array.from({ length: 12 }, (_, i) => create(1 + 3 * i, 'pods', pod(`held-${i}`))),
];

/** The gang has the resources but not the nodes, and is ahead of a pod that fits. */
const blockedQueue = [
  create(0, 'nodes', node('a', 4)),
  create(
    1,
    'jobs',
    gang('apart', {
      affinity: {
        podAntiAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: [
            { topologyKey: 'zone', labelSelector: { matchLabels: { app: 'apart' } } },
          ],
        },
      },
    }),
  ),
  create(5, 'pods', pod('small')),
];

/** The job fits only with one pod, and its resize fails for longer than the scheduler repeats it. */
const elastic = { [elasticAnnotations.min]: '1', [elasticAnnotations.max]: '2' };
const abandonedResize = [
  create(0, 'nodes', node('a', 1)),
  fail(0, '150s', { target: 'jobs' }),
  create(1, 'jobs', gang('elastic', {}, elastic)),
];

/** Lets a scheduler resize the Job `name` once: the first one after the settle time, or the fresh one at once. */
function resizeOnce(name: string, by: 'settled' | 'fresh') {
  const { prototype } = JobAdmission;
  const { step, nextWakeMillis } = prototype;
  let dueAtMillis = by === 'settled' ? 950_000 : Infinity;
  const cores = new Set();
  let view;
  return [
    vi.spyOn(prototype, 'nextWakeMillis').mockImplementation(function () {
      return dueAtMillis === Infinity
        ? nextWakeMillis.call(this)
        : Math.min(dueAtMillis, nextWakeMillis.call(this) ?? Infinity);
    }),
    vi.spyOn(prototype, 'step').mockImplementation(function (input) {
      const actions = step.call(this, input);
      const isFresh = cores.size > 0 && !cores.has(this);
      if (input.type === 'decide') cores.add(this);
      view ??= actions.find((one) => one.pod?.shape.owner?.name === name)?.pod;
      const isDue = by === 'fresh' ? isFresh : input.atMillis >= dueAtMillis;
      if (input.type !== 'decide' || !isDue) return actions;
      dueAtMillis = Infinity;
      return [...actions, { type: 'resize', pod: view, podCount: 1 }];
    }),
  ];
}

const tooLarge = (name: string) => create(1, 'pods', pod(name, { nodeSelector: { zone: 'none' } }));
const failStatusOf = (name: string) =>
  fail(0, '5s', { target: 'pods', verb: 'status', key: `default/${name}` });

export const schedulingCases: CasesOfExemptions = {
  ...nodeAndVolumeCases,

  'exempt-changed-gang': {
    violation: violatesSpread,
    // A second zone appears while the bindings fail.
    needs: () =>
      violationsOf(
        queue([
          create(0, 'nodes', node('a')),
          fail(0, '5s', { target: 'pods', verb: 'binding' }),
          submitSpreadGang(1),
          create(4, 'nodes', node('b')),
        ]),
      ),
    otherObject: () =>
      violationsOf(
        queue([
          create(0, 'nodes', node('a', 4)),
          create(0, 'nodes', node('b')),
          create(1, 'jobs', gang('other')),
          remove(5, 'pods', 'default/other-0'),
          submitSpreadGang(10),
        ]),
        hideNode(),
      ),
    // The gang waits for room until long after the second zone has appeared.
    otherTime: () =>
      violationsOf(
        queue(
          [
            create(0, 'nodes', node('a')),
            create(0, 'pods', pod('first')),
            submitSpreadGang(1),
            create(5, 'nodes', node('b')),
            remove(130, 'pods', 'default/first'),
          ],
          '140s',
        ),
        hideNode(),
      ),
  },

  'exempt-shared-spread': {
    violation: violatesSpread,
    needs: () => violationsOf(queue(besideOutsider('web'))),
    otherObject: () => violationsOf(queue(besideOutsider('db')), hideNode()),
    otherTime: () =>
      violationsOf(
        queue(
          [...besideOutsider('web', 130), { at: '5s', 'pod-state': { pod: 0, state: 'succeeded' } }],
          '140s',
        ),
        hideNode(),
      ),
  },

  'exempt-abandoned-resize': {
    violation: /(a fresh instance found work|still changing after the bound): .*jobs/,
    needs: () => violationsOf(queue(abandonedResize, '200s')),
    otherObject: () =>
      violationsOf(
        queue(
          [
            ...abandonedResize,
            create(160, 'jobs', gang('other', { nodeSelector: { zone: 'none' } }, elastic)),
          ],
          '200s',
        ),
        ...resizeOnce('other', 'fresh'),
      ),
    // The scheduler that has abandoned the resize repeats it after the settle time.
    otherTime: () => violationsOf(queue(abandonedResize, '200s'), ...resizeOnce('elastic', 'settled')),
  },

  'exempt-permit-timeout': {
    violation: /there is room for default\/.*, but the scheduler is idle/,
    needs: () => violationsOf(scheduler(heldAtPermit, '50s')),
    otherObject: () =>
      violationsOf(
        scheduler([...heldAtPermit, tooLarge('missed'), create(45, 'nodes', node('none'))], '50s'),
        missEvents(),
      ),
    otherTime: () =>
      violationsOf(
        scheduler(
          [...heldAtPermit, ...[340, 350, 360, 370].map((at) => create(at, 'nodes', node(`n${at}`)))],
          '390s',
        ),
        missEvents(),
        delayRetry(),
      ),
  },

  'exempt-held-by-policy': {
    violation: /there is room for default\/(small|system), which did not start/,
    needs: () => violationsOf(queue(blockedQueue)),
    // A system pod bypasses the queue.
    otherObject: () =>
      violationsOf(
        queue([...blockedQueue, create(6, 'pods', pod('system', { priority: 2e9 }))]),
        neverTry('system'),
      ),
    otherTime: () =>
      violationsOf(
        queue([...blockedQueue, patch(10, 'jobs', 'default/apart', { spec: { parallelism: 0 } })]),
        neverTry('small'),
      ),
  },

  'exempt-late-pod-condition': {
    violation: /Pod default\/p is not reported as unschedulable/,
    needs: () => violationsOf(scheduler([failStatusOf('p'), tooLarge('p')], '120s')),
    otherObject() {
      let attempts = 0;
      return violationsOf(
        scheduler([failStatusOf('other'), tooLarge('other'), tooLarge('p')], '120s'),
        tamper(PodWriter.prototype, 'reportUnschedulable', async (report, action) =>
          action.pod.name === 'p' && attempts++ === 0 ? undefined : report(action),
        ),
      );
    },
    otherTime: () => violationsOf(scheduler([failStatusOf('p'), tooLarge('p')], '1000s'), delayRetry()),
  },
};

/** A pod with the label `app` fills the zone `b`, so that the gang can only start in the zone `a`. */
function besideOutsider(app: string, submitSeconds = 5) {
  return [
    create(0, 'nodes', node('a')),
    create(0, 'nodes', node('b', 1)),
    create(0, 'pods', pod('outsider', { nodeName: 'b' }, { labels: { app } })),
    submitSpreadGang(submitSeconds),
  ];
}
