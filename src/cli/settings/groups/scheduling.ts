import { absolutePolicy } from '../../../host/policies/policy-text.ts';
import { policySyntaxHelp } from '../../flags/policy-option.ts';
import { group, optional } from '../setting.ts';
import { text } from '../value-types.ts';

export const scheduling = group(
  'Scheduling',
  {
    policy: optional(
      { ...text('policy'), resolvePaths: absolutePolicy },
      `scheduling policy, retained for later starts: ${policySyntaxHelp} (default: kube-default)`,
      { isFirstStartOnly: true },
    ),
  },
  async (values) => {
    if (values.policy === undefined) return values;
    const { loadPolicy } = await import('../../../host/policies/load-policy.ts');
    (await loadPolicy(values.policy)).create().dispose?.();
    return values;
  },
);
