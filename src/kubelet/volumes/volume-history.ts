/** Derives from a pod's containers whether the setup of a volume has ever finished. */

import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Container, Pod, PodStatus } from '../../api/types/pod.ts';
import type { RuntimeContainer } from '../runtime/runtime.ts';

/**
 * How far a pod's containers have used a volume. No container is created before all volumes are ready, so any value
 * but `unused` proves that a setup has finished, whichever release or boot performed it.
 */
export type VolumeHistory = 'unused' | 'used' | 'mounted';

/** The status counts too, because the runtime forgets the containers of a sandbox that was replaced. */
export function historyOf(
  volume: string,
  { spec }: Pod,
  status: PodStatus | undefined,
  containers: readonly RuntimeContainer[],
): VolumeHistory {
  const users = allContainers(spec).filter((container) => isUser(container, volume));
  const names = new Set(users.map(({ name }) => name));
  if (containers.some(({ name, state }) => state === 'Running' && names.has(name))) return 'mounted';
  const reported = allContainerStatuses(status).filter(
    ({ containerID, lastState }) => containerID !== undefined || lastState?.terminated !== undefined,
  );
  // A volume that only ephemeral containers mount is set up after the other containers have started.
  const isLate = users.every((user) => spec.ephemeralContainers?.includes(user) === true);
  return [...containers, ...reported].some(({ name }) => !isLate || names.has(name)) ? 'used' : 'unused';
}

function isUser({ volumeMounts = [] }: Container, volume: string): boolean {
  return volumeMounts.some(({ name }) => name === volume);
}
