import { selectorText } from '../../../src/api/meta/label-selector.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { pods } from '../../../src/client/resources.ts';
import { ScenarioError } from '../input/scenario-error.ts';
import { roleText, type PodSelector } from '../roles.ts';
import { stepRandom } from '../input/ranges.ts';
import { retry } from './retry.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import { get, type Operator } from './requests.ts';

/** Reports whether a selector matches a pod. Labels match only pods that are neither terminating nor finished. */
export function selectsPod({ pod: name, pods: labels, namespace }: PodSelector, pod: Pod): boolean {
  const { metadata } = pod;
  if (name !== undefined) return metadata.name === name && metadata.namespace === (namespace ?? 'default');
  return (
    (namespace === undefined || metadata.namespace === namespace) &&
    isPodActive(pod) &&
    matchesLabelSelector({ matchLabels: labels ?? {} }, metadata.labels)
  );
}

/** Returns `count` random items, or all items if `count` is undefined or there are no more than that. */
export function sampleOf<T>(
  items: readonly T[],
  count: number | undefined,
  random: RandomStream,
): readonly T[] {
  if (count === undefined || count >= items.length) return items;
  const rest = [...items];
  return Array.from({ length: count }, () => rest.splice(random.integer(rest.length), 1)[0]!);
}

/** Reads the selected pods from the API. @throws ScenarioError if there are none */
export async function readPods(selector: PodSelector, operator: Operator): Promise<readonly Pod[]> {
  const { pod: name, pods: matchLabels, namespace, count } = selector;
  if (name !== undefined)
    return [await get({ resource: pods, name, namespace: namespace ?? 'default' }, operator)];
  const { items } = await retry('listing pods', operator, () =>
    operator.api.resource(pods).list({ labelSelector: selectorText({ matchLabels }) }),
  );
  const found = items.filter((pod) => selectsPod(selector, pod));
  if (found.length === 0) throw noPodError(selector);
  return sampleOf(found, count, stepRandom('pods', selector, operator));
}

export function noPodError(selector: PodSelector): ScenarioError {
  return new ScenarioError(
    `no pod currently matches ${roleText(selector)}; wait for one with \`when: {pods-running: ...}\`, or skip the step with \`else: skip\``,
  );
}
