import { must } from '../../../src/base/assert.ts';
import { pods } from '../../../src/client/resources.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { noPodError, sampleOf, selectsPod } from '../../cluster/admin/pod-selection.ts';
import { validateContainer, validateSelector } from '../../cluster/input/scenario-scope.ts';
import {
  podSelectorProperties,
  supportedOnHosts,
  type OperatorContext,
  type PartlyPortableAction,
} from './action.ts';
import type { PodSelector } from '../../cluster/roles.ts';
import { stepRandom } from '../../cluster/input/ranges.ts';
import type { ContainerProcess } from '../../cluster/cluster-state.ts';
import type { World } from '../../engine/world.ts';
import { hostFault } from './footprint.ts';

type KillContainers = PodSelector & { readonly container?: string };

/**
 * `kill-containers: {pod: db-0}` sends SIGKILL to the running containers of pods, or to the one named by
 * `container`. The pods stay on their nodes, and the kubelet applies their restart policy.
 */
export const killContainers: PartlyPortableAction<KillContainers> = {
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
  real: {
    ...supportedOnHosts,
    async perform(value, context) {
      const count = await killRealContainers(chooseVictims(value, context), context);
      return { hosts: [], effect: count > 0 || 'the containers had already exited', faults: [] };
    },
  },
  perform(value, context) {
    killSimulatedContainers(chooseVictims(value, context), context.world);
    return { hosts: [], effect: true, faults: [] };
  },
};

function chooseVictims(value: KillContainers, context: OperatorContext): readonly ContainerProcess[] {
  const { container, ...selector } = value;
  const { state } = context;
  const running = state
    .list(pods)
    .filter((pod) => selectsPod(selector, pod))
    .map(({ metadata }) =>
      state.containers(metadata.uid).filter((one) => container === undefined || one.container === container),
    )
    .filter((containers) => containers.length > 0);
  if (running.length === 0) throw noPodError(selector);
  const victims = sampleOf(running, selector.count, stepRandom('kill-containers', value, context)).flat();
  state.injected.add(
    victims.map(({ podUid }) => podUid),
    context.world.now,
  );
  return victims;
}

export function killSimulatedContainers(victims: readonly ContainerProcess[], world: World): void {
  for (const { node, pid } of victims) world.host(node).processes.running.get(pid)?.signal('SIGKILL');
}

/** Returns how many of the containers were still running. */
export async function killRealContainers(
  victims: readonly ContainerProcess[],
  { real }: OperatorContext,
): Promise<number> {
  const byPod = Map.groupBy(victims, ({ podUid }) => podUid).values();
  const counts = await Promise.all(byPod.map((own) => must(real).killContainers(own)));
  return counts.reduce((sum, count) => sum + count, 0);
}
