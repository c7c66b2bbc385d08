import { isCustomPlugin } from '../../../../src/scheduler/jobs/job-placer.ts';
import { definesRules, type ScenarioPolicy } from '../../../scenario/scenario-policy.ts';

/** The parameters with which a built-in queue policy may never start a job that fits. */
const limitingParameters = /\b(nominal|borrow|lend|cohorts|required|site|conf)=/;

export type PolicyTraits = ReturnType<typeof traitsOf>;

/** Returns the ways in which a policy departs from kube-scheduler, which decide the rules that apply. */
export function traitsOf(policy: ScenarioPolicy | undefined) {
  const { queue, plugins = [] } = policy?.create() ?? {};
  const hasOwnRules = policy !== undefined && definesRules({ plugins });
  const isUsers = policy?.bundle.parts.some(({ type }) => type === 'module' || type === 'command') === true;
  return {
    hasQueue: queue !== undefined,
    hasOwnRules: hasOwnRules || queue !== undefined,
    sortsPods: plugins.some(({ plugin }) => isCustomPlugin(plugin) && plugin.less !== undefined),
    /** Whether it may leave a pod pending permanently although the pod fits. */
    mayHold:
      hasOwnRules ||
      (isUsers && (queue?.admit ?? queue?.place) !== undefined) ||
      limitingParameters.test(policy?.text ?? ''),
    /** Whether it may postpone a pod for an unknown time. */
    hasOwnTimers: isUsers && (hasOwnRules || queue !== undefined),
  };
}
