import { jobs, pods } from '../../../../src/client/resources.ts';
import { job } from '../../../../src/controllers/workloads/job.ts';
import { isStopping } from '../../../checks/checkers/workloads/objects.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsOf, runWorkload } from '../reconcilers/workloads.ts';
import { podRunnerActions } from '../stand-ins/pod-runner.ts';

const policies = [
  'podFailurePolicy',
  'podFailurePolicy',
  'backoffLimit',
  'maxFailedIndexes',
  'successPolicy',
];
/** Each of these excludes many other fields, so a seed starts from one of them. */
const modes = [
  {},
  { podReplacementPolicy: 'Failed' },
  { completionMode: 'Indexed', completions: 3 },
  { backoffLimit: 2, template: { spec: { restartPolicy: 'OnFailure' } } },
];

export const jobComponent = defineReconciler({
  name: 'job',
  writes: [jobs, pods],
  actions: podRunnerActions,
  users: (random, plan) => [
    ...populate(plan, {
      ref: jobs,
      names: ['work'],
      base() {
        const parallelism = 1 + random.integer(3);
        return {
          spec: {
            parallelism,
            completions: random.pick([null, parallelism, parallelism, 4]),
            ...random.pick(modes),
          },
        };
      },
      edits: ['spec.parallelism'],
      focus: policies.flatMap((field) => ['spec', `spec.${field}`]),
      isStable: true,
    }),
    ...podsOf(plan, jobs, ['succeeded', 'succeeded', 'failed', 'failed', 'disrupted', 'restarted']),
    (at) => {
      const size = random.integer(5);
      plan.patch(at, jobs, 0, { spec: { parallelism: size, completions: size } });
    },
    (at) => {
      plan.patch(at, jobs, 0, { spec: { suspend: true } });
      plan.patch(at + plan.magnitude(1, 10_000), jobs, 0, { spec: { suspend: false } });
    },
  ],
  setUp(run) {
    const { api } = run;
    // The pod garbage collector fails a terminating pod that has no node.
    run.onChange(pods, ({ key, object }) => {
      if (!isStopping(object) || object.spec.nodeName !== undefined) return;
      run.after(1000, () => {
        const pod = api.find(pods, key);
        if (pod?.metadata.uid === object.metadata.uid) api.put(pods, { ...pod, status: { phase: 'Failed' } });
      });
    });
    return { ...runWorkload(run, [jobs, pods]), controllers: [job] };
  },
});
