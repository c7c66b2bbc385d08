/**
 * Puts each volume of the default storage class on a tmpfs of its own, which an ordinary user can shrink and fill.
 *
 * Invariants:
 * - The directory of the volumes is read-only for the kubelet, so no pod starts before its tmpfs exists.
 * - A volume's files survive a crash of its host. This process holds the old tmpfs open, and copies it after the boot.
 */

import { closeSync, openSync } from 'node:fs';

import {
  localPathProvisioner,
  nodePathOf,
  provisionedByAnnotation,
  selectedNodeAnnotation,
} from '../../../src/api/storage/binding.ts';
import type { PersistentVolume } from '../../../src/api/types/storage.ts';
import { withVariables } from '../../../src/base/shell.ts';
import { localPathDirectoryDefault } from '../../../src/controllers/storage/local-path-decision.ts';
import { embedFile } from '../../../src/embed/embed-file.ts';
import { isSameBoot, runOn, type FaultHost } from './fault-host.ts';

const mounts = '/run/drydock-volumes';
/** The directory of the volumes again, but writable. */
const links = `${mounts}/links`;
/** The default of tmpfs. It takes memory only as it is written. */
const size = '50%';
const shrinkAttemptsMax = 20;

const protectScript = `mkdir -p ${links} ${localPathDirectoryDefault}
chmod 700 ${mounts} ${localPathDirectoryDefault}
mount -n --bind ${localPathDirectoryDefault} ${links}
mount -n --bind ${localPathDirectoryDefault} ${localPathDirectoryDefault}
mount -n -o remount,bind,ro ${localPathDirectoryDefault}`;

/** The link appears at once, whereas a mount point would first be an empty directory. */
const createScript = `mkdir ${mounts}/"$1"
mount -n -t tmpfs -o size=${size},mode=755 tmpfs ${mounts}/"$1"
mkdir -m 777 ${mounts}/"$1"/data
[ ! -d /proc/self/fd/3 ] || cp -a /proc/self/fd/3/. ${mounts}/"$1"/data
ln -sfT ${mounts}/"$1"/data ${links}/"$1"`;

/** A tmpfs cannot shrink below its use, which can grow meanwhile. The filler takes the margin, and the pod cannot see it. */
const fillScript = withVariables({ mounts, shrinkAttemptsMax }, embedFile(import.meta, 'fill-volume.sh'));

const freeScript = `mount -n -o remount,size=${size} ${mounts}/"$1"; rm -f ${mounts}/"$1"/filler`;
const removeScript = `rm -f ${links}/"$1"; [ ! -d ${mounts}/"$1" ] || umount -n -l ${mounts}/"$1"`;

interface Mounted {
  readonly initPid: number;
  readonly descriptor: number;
  isFull: boolean;
}

/** Reports whether a real run can fill a volume. */
export function isFillable(volume: PersistentVolume): boolean {
  const { name, annotations } = volume.metadata;
  return (
    annotations?.[provisionedByAnnotation] === localPathProvisioner &&
    nodePathOf(volume) === `${localPathDirectoryDefault}/${name}`
  );
}

export class MemoryVolumes {
  readonly #hosts: ReadonlyMap<string, FaultHost>;
  /** By the name of the volume. */
  readonly #mounted = new Map<string, Mounted>();
  /** The `initPid` of the boot in which each host has got its read-only directory. */
  readonly #protectedBoots = new Map<FaultHost, number>();

  constructor(hosts: ReadonlyMap<string, FaultHost>) {
    this.#hosts = hosts;
  }

  /** `full` has the names of the volumes that must be full. Calls must not overlap. */
  async apply(volumes: readonly PersistentVolume[], full: ReadonlySet<string>): Promise<void> {
    for (const host of this.#hosts.values()) {
      if (!host.isUp || this.#protectedBoots.get(host) === host.initPid) continue;
      this.#protectedBoots.set(host, host.initPid);
      await runOn(host, 'prepare the directory of volumes', protectScript);
    }
    await Promise.all(
      volumes.filter(isFillable).map((one) => this.#applyTo(one, full.has(one.metadata.name))),
    );
  }

  close(): void {
    for (const { descriptor } of this.#mounted.values()) closeSync(descriptor);
    this.#mounted.clear();
  }

  async #applyTo({ metadata, spec, status }: PersistentVolume, isFull: boolean): Promise<void> {
    const { name, annotations } = metadata;
    const host = this.#hosts.get(annotations?.[selectedNodeAnnotation] ?? '');
    if (host === undefined || !isSameBoot(host, this.#protectedBoots.get(host) ?? 0)) return;
    const run = (verb: string, script: string, descriptor?: number) =>
      runOn(host, `${verb} the volume ${name}`, script, { args: [name], descriptor });
    let mounted = this.#mounted.get(name);
    if (
      spec.persistentVolumeReclaimPolicy === 'Delete' &&
      ['Released', 'Failed'].includes(status?.phase ?? '')
    ) {
      if (mounted === undefined || (await run('remove', removeScript)) === undefined) return;
      closeSync(mounted.descriptor);
      return void this.#mounted.delete(name);
    }
    if (mounted === undefined || !isSameBoot(host, mounted.initPid)) {
      const { initPid } = host;
      await run('create', createScript, mounted?.descriptor);
      if (!isSameBoot(host, initPid)) return;
      const descriptor = openSync(`/proc/${initPid}/root${mounts}/${name}/data`, 'r');
      if (mounted !== undefined) closeSync(mounted.descriptor);
      this.#mounted.set(name, (mounted = { initPid, descriptor, isFull: false }));
    }
    if (isFull !== mounted.isFull) await (isFull ? run('fill', fillScript) : run('free', freeScript));
    mounted.isFull = isFull;
  }
}
