import { fieldErrorText } from '../../api/validation/field-error.ts';
import { pods } from '../../api/kinds/pods.ts';
import { canonicalize } from '../../api/schema/canonical.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';

/**
 * Applies defaults to a manifest and validates it as the API server would. Pod workers rely on both steps.
 */
export function checkStaticPod(manifest: object): Result<Pod, string> {
  const canonical = canonicalize(manifest, pods.schema);
  if (!canonical.ok) return canonical;
  const given = canonical.value.value as unknown as ApiObject;
  const pod = pods.strategy.applyDefaults({
    ...given,
    metadata: { namespace: 'default', ...given.metadata },
  });
  // A newer rule must not stop a pod that ran before an upgrade.
  const problems = pods.strategy.validate(pod).filter(({ isRatcheted }) => !isRatcheted);
  return problems.length === 0 ? ok(pod as Pod) : err(problems.map(fieldErrorText).join('; '));
}
