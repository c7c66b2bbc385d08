import { controllerRevisions, daemonSets, nodes, pods } from '../../../src/client/resources.ts';
import { daemonSet } from '../../../src/controllers/workloads/daemonset.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsOf, rolloutsOf, runWorkload } from '../reconcilers/workloads.ts';
import { podRunnerActions } from '../stand-ins/pod-runner.ts';

const writes = [daemonSets, pods, controllerRevisions];
const problems = ['not-ready', 'unreachable', 'unschedulable', 'disk-pressure', 'network-unavailable'];
const placement = ['nodeSelector', 'nodeName', 'tolerations', 'affinity.nodeAffinity', 'hostNetwork'];

export const daemonSetComponent = defineReconciler({
  name: 'daemonset',
  weight: 0.8,
  writes,
  reads: [nodes],
  actions: podRunnerActions,
  users: (random, plan) => [
    ...rolloutsOf(
      plan,
      daemonSets,
      () => {
        const maxSurge = random.integer(2);
        return { updateStrategy: { rollingUpdate: { maxSurge, maxUnavailable: 1 - maxSurge } } };
      },
      ['spec.updateStrategy', ...placement.map((field) => `spec.template.spec.${field}`)],
    ),
    ...populate(plan, {
      ref: nodes,
      names: ['node-1', 'node-2', 'node-3', 'node-4'],
      focus: ['metadata.labels', 'spec.taints'],
      values: {
        'Taint.key': [
          'dedicated',
          'dedicated',
          'maintenance',
          ...problems.map((name) => `node.kubernetes.io/${name}`),
        ],
      },
    }),
    ...podsOf(plan, daemonSets, ['unready', 'failed', 'succeeded']),
    ...populate(plan, { ref: controllerRevisions }),
  ],
  setUp: (run) => ({ ...runWorkload(run, writes), controllers: [daemonSet] }),
});
