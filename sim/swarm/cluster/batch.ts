/** Applications whose pods finish: Jobs and CronJobs. */

import {
  collectorWriters,
  deleteAndRecreate,
  inTurn,
  mergePatch,
  operation,
  podWriters,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
  type Writer,
} from './application.ts';
import { count, sometimes } from './features.ts';
import { generateObject } from './objects.ts';
import { generateBehaviour, generatePodTemplate, podOperations, podsOf } from './pod-template.ts';

const jobWriters: readonly Writer[] = [
  ['job', 'pods'],
  ['job', 'jobs'],
];

export function job(context: ApplicationContext): Application {
  const { random } = context;
  const { spec, behaviour, demand } = generateJobSpec(context, count(random, 2, 6), '500ms..3s');
  // A suspended Job starts with its first operation, so that it is still running during the next ones.
  const suspend = random.chance(0.8);
  const object = generateObject('batch/v1 Job', context, { spec: { ...spec, suspend } });
  const resumed: Fields = { ...(object['spec'] as Fields), suspend: false };
  const change = (fields: Fields): Fields => mergePatch(object, { spec: fields });
  const parallelism = (least: number): Fields => change({ parallelism: count(random, least, 4) });
  return finishing(context, object, behaviour, {
    demand,
    writers: jobWriters,
    ...(suspend && { firstOperation: operation(1, () => [[0, change({ suspend: false })]]) }),
    settleMillis: 2000,
    operations: {
      'change parallelism': operation(2, () => inTurn(random, parallelism(0), parallelism(1))),
      'resize an Indexed Job': operation(resumed['completionMode'] === 'Indexed' ? 1.5 : 0, () => {
        const size = count(random, 1, 4);
        return [[0, change({ parallelism: size, completions: size })]];
      }),
      // Pods finish without an operation, and a perturbation is aimed at that too.
      wait: operation(4, () => [], jobWriters),
      recreate: operation(1, () => deleteAndRecreate(random, object, { ...object, spec: resumed }), [
        ...collectorWriters,
        ...jobWriters,
      ]),
    },
  });
}

export function cronJob(context: ApplicationContext): Application {
  const { random, features } = context;
  const periodSeconds = count(random, 3, 5);
  // The concurrency policy matters most if a Job is still running when the next minute begins.
  const overruns = features.has('overrunning cron jobs', 0.4);
  const runTime = overruns ? '10s..15s' : `1s..${3 * periodSeconds}s`;
  const { spec, behaviour, demand } = generateJobSpec(context, 1, runTime);
  const object = generateObject('batch/v1 CronJob', context, {
    spec: {
      schedule: `@every ${periodSeconds}s`,
      ...(overruns && { concurrencyPolicy: 'Forbid' }),
      jobTemplate: { spec },
    },
  });
  const writers: readonly Writer[] = [
    ['cronjob', 'jobs'],
    ['cronjob', 'cronjobs'],
  ];
  return finishing(context, object, behaviour, {
    demand,
    writers: [...jobWriters, ...writers],
    operations: {
      wait: operation(4, () => [], writers),
      'skip a minute': operation(4, () => [[0, setClocks({ jump: '+60s' })]], writers),
    },
    // Jobs are named after their scheduled minute, so two can only coexist if a new minute begins during the run.
    initialActions: [
      setClocks({ offset: `+${count(random, overruns ? 54 : 50, 54)}s` }),
      // A run has so few creations of Jobs that the faults that are aimed at operations rarely hit one.
      ...(features.has('unacknowledged cron jobs', 0.5)
        ? [{ 'lose-response': { component: 'cronjob', resource: 'jobs', verb: 'create' } }]
        : []),
    ],
    // A CronJob that keeps starting Jobs would never let the cluster settle.
    finalActions: [mergePatch(object, { spec: { suspend: true } })],
  });
}

function setClocks(change: Fields): Fields {
  return { clock: { host: ['servers', 'agents'], ...change } };
}

function finishing(
  context: ApplicationContext,
  object: Manifest,
  behaviour: Fields,
  own: Omit<Application, 'objects'>,
): Application {
  const suspend = (value: boolean): Fields => mergePatch(object, { spec: { suspend: value } });
  return {
    ...own,
    objects: [object],
    behaviours: [behaviour],
    pods: podsOf(context),
    writers: [...own.writers, ...own.writers, ...podWriters],
    operations: {
      ...podOperations(context, 0.6),
      suspend: operation(2, () => inTurn(context.random, suspend(true), suspend(false))),
      ...own.operations,
    },
  };
}

function generateJobSpec(
  context: ApplicationContext,
  completions: number,
  runTime: string,
): { readonly spec: Fields; readonly behaviour: Fields; readonly demand: number } {
  const { random } = context;
  const restartPolicy = random.chance(0.75) ? 'Never' : 'OnFailure';
  const { template, units } = generatePodTemplate(context, { spec: { restartPolicy } });
  const parallelism = count(random, 1, 3);
  const fails = random.chance(0.4);
  // The delay after a failed pod starts at 10 s and doubles, so the default limit would prolong the run.
  const spec = { parallelism, ...sometimes(random, 0.9, { completions }), backoffLimit: 2, template };
  // After its failures, a container succeeds.
  const exit = { after: runTime, ...(fails ? { code: 1, times: count(random, 1, 3) } : { code: 0 }) };
  // Some pods finish without ever being ready.
  const behaviour = { ...generateBehaviour(context, exit), ...sometimes(random, 0.45, { ready: '20s' }) };
  return { spec, behaviour, demand: parallelism * units };
}
