/** Applications whose pods finish: Jobs and CronJobs. */

import { formatMillis } from '../fault.ts';
import {
  deleteAndRecreate,
  inTurn,
  manifest,
  mergePatch,
  podWriters,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
  type Writer,
} from './application.ts';
import { count, sometimes } from './features.ts';
import { generateBehaviour, generatePodTemplate, podOperations } from './pod-template.ts';

const jobWriters: readonly Writer[] = [
  ['job', 'pods'],
  ['job', 'jobs'],
];

export function job(context: ApplicationContext): Application {
  const { random } = context;
  const { spec, behaviour, demand } = generateJobSpec(context, count(random, 2, 8));
  // A suspended Job starts when an operation resumes it, so that faults can be aimed at its start.
  const object = manifest('batch/v1 Job', context, { spec: { ...spec, suspend: random.chance(0.3) } });
  return finishing(context, object, behaviour, {
    demand,
    writers: jobWriters,
    operations: {
      'change parallelism': () => [
        [0, mergePatch(object, { spec: { parallelism: count(random, 0, 4), suspend: false } })],
      ],
      recreate: () => deleteAndRecreate(random, object, manifest('batch/v1 Job', context, { spec })),
    },
  });
}

export function cronJob(context: ApplicationContext): Application {
  const { random } = context;
  const { spec, behaviour, demand } = generateJobSpec(context, count(random, 1, 2));
  const object = manifest('batch/v1 CronJob', context, {
    spec: {
      schedule: `@every ${count(random, 3, 7)}s`,
      concurrencyPolicy: random.pick(['Allow', 'Forbid', 'Replace']),
      successfulJobsHistoryLimit: count(random, 0, 2),
      jobTemplate: { spec },
    },
  });
  return finishing(context, object, behaviour, {
    demand,
    writers: [...jobWriters, ['cronjob', 'jobs'], ['cronjob', 'cronjobs']],
    operations: { recreate: () => deleteAndRecreate(random, object) },
    // A CronJob that keeps starting Jobs would never let the cluster settle.
    finalActions: [mergePatch(object, { spec: { suspend: true } })],
  });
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
    writers: [...own.writers, ...own.writers, ...podWriters],
    operations: {
      ...podOperations(context),
      suspend: () => inTurn(context.random, suspend(true), suspend(false)),
      ...own.operations,
    },
  };
}

function generateJobSpec(
  context: ApplicationContext,
  completions: number,
): { readonly spec: Fields; readonly behaviour: Fields; readonly demand: number } {
  const { random } = context;
  const restartPolicy = random.chance(0.75) ? 'Never' : 'OnFailure';
  const { template, units } = generatePodTemplate(context, { spec: { restartPolicy } });
  const parallelism = count(random, 1, 3);
  const isIndexed = random.chance(0.4);
  const fails = random.chance(0.25);
  const ignoreDisruptions = {
    rules: [{ action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget' }] }],
  };
  const spec = {
    parallelism,
    ...((isIndexed || random.chance(0.9)) && { completions }),
    ...(isIndexed && { completionMode: 'Indexed' }),
    // The delay after a failed pod starts at 10 s and doubles, so a higher limit would prolong the run.
    ...(isIndexed && restartPolicy === 'Never' && random.chance(0.3)
      ? { backoffLimitPerIndex: count(random, 0, 1) }
      : { backoffLimit: count(random, 0, 2) }),
    ...random.pick([
      {},
      { podReplacementPolicy: 'Failed' },
      restartPolicy === 'Never' ? { podFailurePolicy: ignoreDisruptions } : {},
    ]),
    ...sometimes(random, 0.15, { activeDeadlineSeconds: count(random, 4, 15) }),
    ...sometimes(random, 0.25, { ttlSecondsAfterFinished: count(random, 0, 4) }),
    template,
  };
  const exit = { after: formatMillis(random.between(200, 4000)), code: fails ? 1 : 0 };
  return { spec, behaviour: generateBehaviour(context, exit), demand: parallelism * units };
}
