/** Makes the built-in scores those of another cluster's version of Kubernetes. */

import type { Node } from '../../api/types/node.ts';
import type { Profile } from '../framework.ts';

/**
 * Returns the minor version of the newest kubelet, which its control plane has at least. It is undefined if no node
 * states one, or if drydock runs a node.
 */
export function minorVersionOf(nodes: readonly Node[]): number | undefined {
  const versions = nodes.map(({ status }) => status?.nodeInfo?.['kubeletVersion'] ?? '');
  if (versions.some((version) => version.includes('drydock'))) return undefined;
  const minors = versions.flatMap((version) => /^v1\.(\d+)\./.exec(version)?.[1] ?? []).map(Number);
  return minors.length === 0 ? undefined : minors.reduce((a, b) => Math.max(a, b));
}

/** Returns the profile with the scores of that version. It is the same object if they do not differ. */
export function atMinorVersion(profile: Profile, minor: number | undefined): Profile {
  const plugins = profile.plugins.map((entry) => {
    const { olderScore } = entry.plugin;
    if (olderScore === undefined || minor === undefined || minor > olderScore.lastMinor) return entry;
    return { ...entry, plugin: { ...entry.plugin, score: olderScore.score } };
  });
  return plugins.every((entry, i) => entry === profile.plugins[i]) ? profile : { ...profile, plugins };
}
