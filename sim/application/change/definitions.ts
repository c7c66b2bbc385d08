/** Flux dry-runs a whole Kustomization first, so an unknown kind also blocks the HelmRelease that defines it. */

import { textOf } from '../../../src/api/formats/json.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { culpritLabel } from '../findings/finding.ts';
import type { StaticEntry } from '../input-checks/reader-findings.ts';
import { releaseOf, type Comparison, type Item } from './inventory.ts';

export function* blockedReleases({ now, before }: Comparison): Iterable<StaticEntry> {
  const known = new Set([...before.values()].map(groupOf));
  const added = [...now.values()].filter((one) => !known.has(groupOf(one)));
  for (const [label, release] of now) {
    const parent = releaseOf(release);
    if (release.kind !== 'HelmRelease' || !parent.startsWith('Kustomization ') || before.has(label)) continue;
    const definitions = added.filter((one) => one.kind === 'CustomResourceDefinition');
    const defines = (group: string): boolean => {
      const owners = definitions.filter((one) => groupOf(one) === group).map(releaseOf);
      return new Set(owners).size === 1 && owners[0] === label;
    };
    const user = added.find((one) => releaseOf(one) === parent && defines(groupOf(one)));
    if (user !== undefined)
      yield {
        ...release,
        cause: 'deploy-failure',
        message: `${parent} has both ${culpritLabel(user)} and the new ${label}, which defines its kind; Flux applies neither until the kind exists`,
        remedy: 'move the custom resources to a Kustomization that depends on this one',
      };
  }
}

/** Returns the API group that an object uses or defines. */
function groupOf({ kind, object }: Item): string {
  return kind === 'CustomResourceDefinition'
    ? textOf(fieldAt(object, 'spec', 'group'))
    : object.apiVersion.split('/')[0]!;
}
