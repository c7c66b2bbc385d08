import { isPartlyPortable, type OperatorContext, type Performed } from '../scenario/actions/action.ts';
import type { TargetHost } from '../engine/fault-target.ts';
import { ScenarioError } from '../cluster/input/scenario-error.ts';
import type { Step } from '../scenario/scenario.ts';
import { must } from '../../src/base/assert.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { faultsOf } from './faults/injected-faults.ts';
import type { LiveAccess } from './live-access.ts';

/**
 * Performs a step on real processes. `api` is undefined if the cluster has no API servers, and no step then
 * uses it.
 */
export async function performLive(
  { action, value }: Step,
  stage: Omit<OperatorContext, 'api' | 'real'> & { readonly live?: LiveAccess },
  api: ApiClient | undefined,
): Promise<Performed<TargetHost>> {
  const real = stage.live && faultsOf(stage.live);
  const operated = {
    ...stage,
    ...(real && { real }),
    get api() {
      return must(api, 'this step requires API servers');
    },
  };
  if (action.real === undefined) throw new ScenarioError('this step is supported only in simulation');
  const performed = await (isPartlyPortable(action)
    ? action.real.perform(value, operated)
    : action.perform(value, operated));
  await real?.apply();
  return performed;
}
