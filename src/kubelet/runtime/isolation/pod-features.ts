import type { PodSandboxConfig } from '../runtime.ts';

/**
 * Describes the pod's settings that need an OCI runtime which the node does not use. `handlers` names those that
 * it does use, and is empty at the other isolation levels.
 */
export function unsupportedPodFeatures(
  { sharesProcesses, runtimeHandler }: PodSandboxConfig,
  handlers: readonly string[],
): readonly string[] {
  const remedy =
    handlers.length === 0 ? 'needs runc, crun or containerd' : `available: ${handlers.join(', ')}`;
  return [
    sharesProcesses === true && handlers.length === 0 && `shareProcessNamespace (${remedy})`,
    runtimeHandler !== undefined &&
      !handlers.includes(runtimeHandler) &&
      `the handler "${runtimeHandler}" of the pod's runtimeClassName (${remedy})`,
  ].filter((feature) => feature !== false);
}
