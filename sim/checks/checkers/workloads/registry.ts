import type { ClusterModel } from '../../../cluster/cluster-model.ts';
import type { Checker } from '../../../cluster/observations.ts';
import { CronJobRules } from './cronjob-rules.ts';
import { DaemonSetRules } from './daemonset-rules.ts';
import { DisruptionBudgets } from './disruption-budgets.ts';
import { JobRules } from './job-rules.ts';
import { JustifiedDeletions } from './justified-deletions.ts';
import { OwnershipRules } from './ownership-rules.ts';
import { ReplicaCounts } from './replica-counts.ts';
import { RolloutBounds } from './rollout-bounds.ts';
import { StatefulSetRules } from './statefulset-rules.ts';

/** The checkers of the workload controllers' safety rules, by name. */
export const workloadCheckers = {
  'rollout-bounds': () => new RolloutBounds(),
  'replica-counts': () => new ReplicaCounts(),
  'daemonset-rules': () => new DaemonSetRules(),
  'statefulset-rules': () => new StatefulSetRules(),
  'job-rules': () => new JobRules(),
  'cronjob-rules': () => new CronJobRules(),
  'disruption-budgets': () => new DisruptionBudgets(),
  'justified-deletions': (model?: Pick<ClusterModel, 'hasOwnSchedulingRules'>) =>
    new JustifiedDeletions(model?.hasOwnSchedulingRules),
  'ownership-rules': () => new OwnershipRules(),
} satisfies Readonly<Record<string, () => Checker>>;
