/** Finds the limits of an `emptyDir` that a container may exceed. Its `disk` is not attributed to any volume. */

import type { Container, PodSpec } from '../../../src/api/types/pod.ts';
import type { GapParts } from '../../manifests/gap.ts';
import type { Behaviour } from '../containers/behaviour.ts';
import { amountOf } from '../input/ranges.ts';
import type { Volume } from '../../../src/api/types/volumes.ts';

/** Returns the names of the volumes that the container's use of the disk would not fit in. */
export function overfilledVolumes(
  { volumes = [] }: PodSpec,
  { volumeMounts = [], resources }: Container,
  behaviour: Behaviour,
): readonly string[] {
  const peakBytes = peakBytesOf(behaviour);
  return (volumes as readonly Volume[]).flatMap(({ name, emptyDir: { sizeLimit, medium } = {} }) => {
    const isWritable = volumeMounts.some((mount) => mount.name === name && mount.readOnly !== true);
    // The files of a volume in memory count towards the memory limit of the container that writes them.
    const limits = [sizeLimit, medium === 'Memory' ? resources?.limits?.['memory'] : undefined];
    return isWritable && limits.some((limit) => limit !== undefined && peakBytes > amountOf(limit))
      ? name
      : [];
  });
}

export function sizeLimitGap(workload: string, volume: string): GapParts {
  return {
    subject: `${workload} uses more \`disk\` than its emptyDir ${volume} holds, but that limit is not simulated`,
    remedy: 'if the container writes there, give it that limit for `ephemeral-storage`, and accept this gap',
  };
}

/** An amount that grows has no peak. */
function peakBytesOf({ uses, serve }: Behaviour): number {
  const { disk = 0 } = uses ?? {};
  if ((serve?.leaves?.['disk'] ?? serve?.holds?.['disk']) !== undefined) return Infinity;
  if (typeof disk !== 'object') return amountOf(disk);
  return Math.max(
    0,
    ...disk.map((step) => (amountOf(step['per-second'] ?? 0) > 0 ? Infinity : amountOf(step.use))),
  );
}
