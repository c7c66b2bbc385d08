import { badRequest } from '../../api/meta/errors.ts';
import { allContainers } from '../../api/pods/all-containers.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Registries } from '../registry/registries.ts';

const defaultContainerAnnotation = 'kubectl.kubernetes.io/default-container';

/** Returns the pod's node. Rejects with ApiError BadRequest if the pod is not scheduled. */
export async function nodeOfPod(registries: Registries, pod: Pod): Promise<Node> {
  const { nodeName } = pod.spec;
  if (nodeName === undefined || nodeName === '')
    throw badRequest(`pod ${pod.metadata.name} does not have a host assigned`);
  return (await registries.core('nodes').get(undefined, nodeName)) as Node;
}

/** Returns the requested container, or the pod's default container. Throws ApiError BadRequest. */
export function containerOf(pod: Pod, requested: string): string {
  const names = pod.spec.containers.map(({ name }) => name);
  if (requested !== '') {
    if (!allContainers(pod.spec).some(({ name }) => name === requested))
      throw badRequest(`container ${requested} is not valid for pod ${pod.metadata.name}`);
    return requested;
  }
  const preferred = pod.metadata.annotations?.[defaultContainerAnnotation];
  if (preferred !== undefined && names.includes(preferred)) return preferred;
  if (names.length === 1) return names[0]!;
  const before = (pod.spec.initContainers ?? []).map(({ name }) => name);
  throw badRequest(
    `a container name must be specified for pod ${pod.metadata.name}, choose one of: [${names.join(' ')}]` +
      (before.length === 0 ? '' : ` or one of the init containers: [${before.join(' ')}]`),
  );
}
