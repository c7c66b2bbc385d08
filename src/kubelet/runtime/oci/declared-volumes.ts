import { cleanPath } from '../../../base/paths.ts';
import type { ContainerSpec, HostVolume } from '../isolation/container-spec.ts';
import { RuntimeError } from '../runtime.ts';

/** Each path is compared with all others in the agent, and copied outside the container's cgroup. */
const pathsMax = 256;

/**
 * Adds a volume for each `VOLUME` path of the image. Unlike containerd, it skips a path below a volume of the pod,
 * so that data that is written there persists.
 */
export function withDeclaredVolumes(spec: ContainerSpec, paths: readonly string[] = []): ContainerSpec {
  if (paths.length > pathsMax)
    throw new RuntimeError(
      'Unsupported',
      `the image has ${paths.length} VOLUME paths: expected at most ${pathsMax}`,
    );
  const covered = ['/dev', '/proc', '/sys', ...spec.volumes.map(({ containerPath }) => containerPath)];
  const declared: HostVolume[] = [];
  for (const containerPath of paths.map(cleanPath).toSorted()) {
    if (containerPath === '/' || covered.some((path) => `${containerPath}/`.startsWith(`${path}/`))) continue;
    covered.push(containerPath);
    declared.push({
      // `host` is measured and removed with the writable layer.
      hostPath: `${spec.runDirectory}/host/volume-${declared.length}`,
      containerPath,
      isDeclared: true,
      isDirectory: true,
      readOnly: false,
      flags: [],
      deviceSubmounts: [],
    });
  }
  // These are mounted first, so that a symbolic link in the image cannot make one hide a volume of the pod.
  return { ...spec, volumes: [...declared, ...spec.volumes] };
}
