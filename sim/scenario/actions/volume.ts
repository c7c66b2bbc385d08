import { persistentVolumeClaims, pods } from '../../../src/client/resources.ts';
import { noPodError, sampleOf, selectsPod } from '../../cluster/admin/pod-selection.ts';
import { stepRandom } from '../../cluster/input/ranges.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { validateSelector } from '../../cluster/input/scenario-scope.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { writtenClaimsOf } from '../../cluster/load/claim-disk.ts';
import { roleText, type PodSelector } from '../../cluster/roles.ts';
import { pendingEffect } from '../effects.ts';
import { podSelectorProperties, supportedOnHosts, type PortableAction } from './action.ts';
import { hostFault } from './footprint.ts';
import { inParts } from './fault.ts';

type VolumeFault = PodSelector & { readonly full: boolean };

/**
 * `volume: {pod: db-0, full: true}` leaves no free space on the claims that the pods mount for writing. The fault belongs to
 * the claim, so it outlasts the pod. `full: false` and `clear-faults` end it.
 */
export const volume: PortableAction<VolumeFault> = {
  name: 'volume',
  ...hostFault,
  schema: {
    ...objectSchema({ ...podSelectorProperties, full: { type: 'boolean' } }, ['full']),
    description: '{pod: db-0, full: true} or {pods: {app: db}, count: 1, full: true}',
  },
  roles: () => [],
  check(value, scope) {
    const { full: _, ...selector } = value;
    const problem = validateSelector(selector, scope);
    return problem && `selects nothing: ${problem}`;
  },
  real: { ...supportedOnHosts, needs: () => ['volumes'] },
  perform(value, context) {
    const { full, ...selector } = value;
    const { state, real } = context;
    const matching = state.list(pods).filter((pod) => selectsPod(selector, pod));
    if (matching.length === 0) throw noPodError(selector);
    const claims = sampleOf(matching, selector.count, stepRandom('volume', selector, context)).flatMap(
      (pod) =>
        pod.spec.containers
          .flatMap((container) => writtenClaimsOf(pod, container))
          .flatMap((name) => state.get(persistentVolumeClaims, pod.metadata.namespace, name) ?? [])
          .filter(({ status }) => status?.phase === 'Bound')
          .map(({ metadata }) => ({ uid: metadata.uid, node: pod.spec.nodeName ?? '' })),
    );
    if (claims.length === 0)
      throw new ScenarioError(
        `${roleText(selector)} mounts no bound claim for writing; select a pod that does`,
      );
    if (!full) {
      const freed = claims.filter(({ uid }) => state.fullClaims.delete(uid));
      return { hosts: [], effect: freed.length > 0 || 'no selected volume was full', isHarmless: true };
    }
    const { effect, occur } = pendingEffect('no request reached a container that writes to the volume');
    for (const { uid, node } of claims) {
      const earlier = state.fullClaims.get(uid);
      state.fullClaims.set(uid, { node, onWrite: () => (earlier?.onWrite(), occur()) });
    }
    const fault = inParts(
      () => claims.filter(({ uid }) => state.fullClaims.has(uid)),
      ({ node }) => node,
      ({ uid }) => state.fullClaims.delete(uid),
    );
    return { hosts: [], effect: real === undefined ? effect : true, faults: [fault] };
  },
};
