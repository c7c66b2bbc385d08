/** Places the objects that no workload uses. They may show a mistake, such as a selector that matches nothing. */

import { mapOf } from '../../../src/api/formats/json.ts';
import { stringsIn } from '../../manifests/placeholders.ts';
import { isLongRunning } from '../exposure.ts';
import { intendedWorkload } from '../input-checks/selectors.ts';
import type { Link } from './links.ts';
import type { Part } from './parts.ts';

/** `used` has the parts that the workloads reach through `links`. */
export function* looseLinks(
  parts: readonly Part[],
  links: readonly Link[],
  used: ReadonlySet<Part>,
): Iterable<Link> {
  const workloads = parts.filter(({ deployed }) => deployed !== undefined);
  const servers = workloads.filter(({ deployed }) => isLongRunning(deployed!));
  const words = new Map(workloads.map((one) => [one, wordsOf(one)]));
  const closestTo = (part: Part, candidates: readonly Part[]): Part | undefined => {
    const own = [...wordsOf(part)];
    const scores = candidates.map((one) => {
      const shared = own.filter((word) => words.get(one)!.has(word)).length / own.length;
      return (
        4 * Number(one.namespace === part.namespace) + 2 * Number(originOf(one) === originOf(part)) + shared
      );
    });
    return candidates[scores.indexOf(Math.max(...scores))];
  };
  const joined = new Set(links.flatMap(({ type, from }) => (type === 'joins' ? from : [])));
  const all = workloads.map(({ deployed }) => deployed!);
  for (const part of parts) {
    const {
      kind,
      manifests: [manifest],
      deployed,
    } = part;
    const selectsNothing = (kind === 'Service' || kind === 'PodDisruptionBudget') && !joined.has(part);
    const intended = selectsNothing && manifest !== undefined ? intendedWorkload(manifest, all) : undefined;
    if (deployed?.manifest.hook !== undefined) {
      // A hook runs as a step of installing or upgrading other objects.
      const to = closestTo(
        part,
        servers.filter((one) => originOf(one) === originOf(part)),
      );
      if (to !== undefined) yield { type: 'joins', from: part, to };
    } else if (intended !== undefined) {
      yield { type: 'joins', from: part, to: workloads[all.indexOf(intended)]! };
    } else if (!used.has(part) && kind !== 'CustomResourceDefinition' && kind !== 'Namespace') {
      yield { type: 'needs', from: closestTo(part, workloads)!, to: part };
    }
  }
}

/** Returns the release, chart or file that has the object. */
function originOf({ manifests: [manifest] }: Part): string | undefined {
  const { release, location } = manifest ?? {};
  return release === undefined
    ? location?.replace(/templates[/\\].*|:\d+$/, '')
    : `${release.namespace}/${release.name}`;
}

function wordsOf({ name, objects: [object], deployed }: Part): ReadonlySet<string> {
  const texts = [name, ...stringsIn([object!.metadata.labels, deployed?.labels ?? mapOf(object)['spec']])];
  return new Set(texts.flatMap((text) => [text, ...text.split('-')]));
}
