/**
 * Gives the files of a container in a user namespace their usual owners. Its layers and volumes are ID-mapped mounts,
 * so nothing is copied, and the owners in a volume do not depend on the pod's range.
 */

import { embedFile } from '../../../embed/embed-file.ts';
import type { ContainerSpec } from '../isolation/container-spec.ts';
import { upperDirectories } from '../isolation/container-script.ts';
import { idsPerPod } from '../runtime.ts';
import { quoteAll } from '../../../base/shell.ts';

/**
 * Arguments: the user namespace, then a source, a target and further flags for each mount. The calls are open_tree,
 * mount_setattr and move_mount, whose numbers are equal on all supported architectures. runc cannot map layers, and
 * mount(8) cannot map anything before util-linux 2.39.
 */
const mapProgram = embedFile(import.meta, 'id-mapping.pl');
const atRecursive = String(0x8000);

interface MappedSources {
  readonly spec: ContainerSpec;
  readonly layerLinks: readonly string[];
  /** The lines that create the mounts in the bundle's mount namespace. */
  readonly script: readonly string[];
}

/** Replaces the container's layers and volumes with ID-mapped mounts, if its pod has a user namespace. */
export function mapSources(spec: ContainerSpec, layers: readonly string[]): MappedSources {
  const users = spec.pod?.users;
  if (users === undefined) return { spec, layerLinks: layers, script: [] };
  const { path, firstHostId } = users;
  const stage = `${spec.root}.mapped`;
  const mounts: string[][] = [];
  const map = (source: string, flags: string): string => {
    const target = `${stage}/${mounts.length}`;
    mounts.push([source, target, flags]);
    return target;
  };
  const layerLinks = layers.map((layer) => map(layer, '0'));
  // Image volumes and the copies of `VOLUME` paths come from the mapped layers.
  const volumes = spec.volumes.map((volume) =>
    'layers' in volume || 'isDeclared' in volume
      ? volume
      : { ...volume, hostPath: map(volume.hostPath, atRecursive) },
  );
  const commands = [
    ['mount', '-n', '-t', 'tmpfs', '-o', 'mode=755,X-mount.mkdir', 'mapped', stage],
    ['perl', '-e', mapProgram, path, ...mounts.flat()],
    ['chown', `+${firstHostId}:+${firstHostId}`, 'up', ...upperDirectories(spec)],
  ];
  const script = [...commands.map((command) => `attempt ${quoteAll(command)}`), handOverPipes(firstHostId)];
  return { spec: { ...spec, volumes }, layerLinks, script };
}

/** Returns a command that gives its standard pipes to the pod's root, because only an owner can open /dev/stdout. */
export function handOverPipes(firstHostId: number): string {
  return `for fd in 0 1 2; do ! [ -p /proc/self/fd/$fd ] || chown +${firstHostId}:+${firstHostId} /proc/self/fd/$fd; done`;
}

/** Returns the fields of `linux` in config.json for `namespaces` and the pod's user namespace, if it has one. */
export function withUserNamespace({ pod }: ContainerSpec, namespaces: readonly object[]) {
  if (pod?.users === undefined) return { namespaces };
  const { path, firstHostId } = pod.users;
  const mappings = [{ containerID: 0, hostID: firstHostId, size: idsPerPod }];
  return {
    namespaces: [{ type: 'user', path }, ...namespaces],
    uidMappings: mappings,
    gidMappings: mappings,
  };
}
