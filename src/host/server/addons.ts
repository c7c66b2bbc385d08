import { join } from 'node:path';

import { packageDirectory } from '../program.ts';

/** The optional components whose manifests are in the package. */
export const addonNames = ['traefik'] as const;
export type AddonName = (typeof addonNames)[number];

export function addonManifestPath(name: AddonName): string {
  return join(packageDirectory, 'manifests', `${name}.yaml`);
}
