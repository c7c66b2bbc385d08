import { pods } from '../../../src/client/resources.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { noPodError, sampleOf, selectsPod } from '../../cluster/admin/pod-selection.ts';
import { validateContainer, validateSelector } from '../../cluster/input/scenario-scope.ts';
import { podSelectorProperties, type SimulatedAction } from './action.ts';
import type { PodSelector } from '../../cluster/roles.ts';
import { stepRandom } from '../../cluster/input/ranges.ts';
import { hostFault } from './footprint.ts';

type KillContainers = PodSelector & { readonly container?: string };

/**
 * `kill-containers: {pod: db-0}` sends SIGKILL to the running containers of pods, or to the one named by
 * `container`. The pods stay on their nodes, and the kubelet applies their restart policy.
 */
export const killContainers: SimulatedAction<KillContainers> = {
  name: 'kill-containers',
  ...hostFault,
  targets: (pods) => ({ pods }),
  schema: {
    ...objectSchema({ ...podSelectorProperties, container: { type: 'string' } }),
    description: '{pod: db-0} or {pods: {app: web}, count: 1, container: main}',
  },
  roles: () => [],
  check({ container, ...selector }, scope) {
    const problem =
      validateSelector(selector, scope) ?? (container && validateContainer(container, selector, scope));
    return problem && `selects nothing: ${problem}`;
  },
  perform(value, context) {
    const { container, ...selector } = value;
    const { state, world } = context;
    const running = state
      .list(pods)
      .filter((pod) => selectsPod(selector, pod))
      .map(({ metadata }) =>
        state
          .containers(metadata.uid)
          .filter((one) => container === undefined || one.container === container),
      )
      .filter((containers) => containers.length > 0);
    if (running.length === 0) throw noPodError(selector);
    const victims = sampleOf(running, selector.count, stepRandom('kill-containers', value, context)).flat();
    for (const { node, pid } of victims) world.host(node).processes.running.get(pid)?.signal('SIGKILL');
    return { hosts: [], effect: true };
  },
};
