import { controllerRevisions, daemonSets, nodes, pods } from '../../../../src/client/resources.ts';
import { daemonSet } from '../../../../src/controllers/workloads/daemonset.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsOf, rolloutsOf, runWorkload } from '../reconcilers/workloads.ts';
import { podRunnerActions } from '../stand-ins/pod-runner.ts';

const writes = [daemonSets, pods, controllerRevisions];
const problems = ['not-ready', 'unreachable', 'unschedulable', 'disk-pressure', 'network-unavailable'];
const taintKeys = problems.map((name) => `node.kubernetes.io/${name}`);
const placement = ['nodeSelector', 'nodeName', 'tolerations', 'affinity.nodeAffinity', 'hostNetwork'];

export const daemonSetComponent = defineReconciler({
  name: 'daemonset',
  weight: 0.8,
  writes,
  reads: [nodes],
  actions: podRunnerActions,
  users(random, plan) {
    const tolerations = [
      { key: taintKeys[0], operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 5 },
    ];
    const spec = random.pick([{}, { nodeSelector: { disk: 'ssd' } }, { tolerations }]);
    const special = () => {
      const maxSurge = random.pick([0, 0, 0, 1, 1, '34%']);
      const maxUnavailable = maxSurge === 0 ? random.pick([1, 2, '34%']) : 0;
      return { updateStrategy: { rollingUpdate: { maxSurge, maxUnavailable } }, template: { spec } };
    };
    const base = () => {
      const taints = [{ key: random.pick(taintKeys), effect: random.pick(['NoSchedule', 'NoExecute']) }];
      const labels = { disk: random.pick(['ssd', 'ssd', 'ssd', 'hdd']) };
      return { metadata: { labels }, spec: { taints: random.chance(0.4) ? taints : null } };
    };
    const focus = placement.map((field) => `spec.template.spec.${field}`);
    const edits = ['metadata.labels', 'spec.taints', 'spec.taints'];
    return [
      ...rolloutsOf(plan, daemonSets, special, focus),
      ...populate(plan, { ref: nodes, names: ['node-1', 'node-2', 'node-3', 'node-4'], base, edits }),
      ...podsOf(plan, daemonSets, ['unready', 'failed', 'succeeded']),
      ...populate(plan, { ref: controllerRevisions }),
    ];
  },
  setUp: (run) => ({ ...runWorkload(run, writes), controllers: [daemonSet] }),
});
