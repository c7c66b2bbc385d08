import type { Candidate, Placement, QueuePolicyDefinition } from '../queue-policy.ts';
import { invalid } from './parameters.ts';

/** A node, or all nodes that have the same labels down to some level. */
interface Domain {
  readonly room: number;
  /** The name of the node, or the next level's domains with the most room first. */
  readonly content: string | readonly Domain[];
}

/**
 * Topology-aware placement of gangs, as in Kueue. A job goes into the lowest level that has a domain with enough
 * room: one node, one rack, one zone, or else the whole cluster. Of those domains it takes the one in which it needs
 * the fewest nodes, and then the tightest fit. With `required`, a job waits until one domain of that level has room.
 */
export const topology: QueuePolicyDefinition<{ levels: string; required: string }> = {
  name: 'topology',
  about: 'places the pods of a job on the fewest nodes, racks and zones',
  parameters: { levels: 'topology.kubernetes.io/zone:drydock.dev/rack', required: 'none' },
  create({ levels, required }) {
    const labels = levels.split(':');
    if (labels.includes(''))
      throw invalid('levels', levels, 'node labels from the widest level down, separated by colons');
    // Depth 0 is the cluster, and the greatest depth is a node.
    const names = ['none', ...labels.map((label) => label.slice(label.lastIndexOf('/') + 1)), 'node'];
    const depthMin = labels.includes(required) ? labels.indexOf(required) + 1 : names.indexOf(required);
    if (depthMin < 0) throw invalid('required', required, `one of ${names.join(', ')}`);
    return {
      place({ podCount }, candidates) {
        const tightest = tightestOf(candidates, podCount);
        if (tightest !== undefined) return [{ node: tightest.node.name, podCount }];
        const byDepth: Domain[][] = names.map(() => []);
        domainOf(candidates, labels, 0, byDepth);
        const domains = byDepth
          .slice(depthMin)
          .findLast((level) => level.some(({ room }) => room >= podCount));
        return domains
          ?.filter(({ room }) => room >= podCount)
          .map((domain) => ({ room: domain.room, placement: fill(domain, podCount) }))
          .toSorted((a, b) => a.placement.length - b.placement.length || a.room - b.room)[0]!.placement;
      },
    };
  },
};

/** Builds the tree below one domain, and lists its domains in `byDepth`. Nodes without a label form one domain. */
function domainOf(
  candidates: readonly Candidate[],
  labels: readonly string[],
  depth: number,
  byDepth: Domain[][],
): Domain {
  const label = labels[depth];
  const parts: Domain[] =
    label === undefined
      ? candidates.map(({ node, room }) => ({ room, content: node.name }))
      : [...Map.groupBy(candidates, ({ node }) => node.labels[label]).values()].map((group) =>
          domainOf(group, labels, depth + 1, byDepth),
        );
  const domain = {
    room: parts.reduce((sum, { room }) => sum + room, 0),
    content: parts.toSorted((a, b) => b.room - a.room),
  };
  byDepth[depth]!.push(domain);
  return domain;
}

/** Fills the largest parts of the domain, and puts the rest into the smallest part that holds it. */
function fill({ content }: Domain, podCount: number): Placement {
  if (typeof content === 'string') return [{ node: content, podCount }];
  const placement: Placement[number][] = [];
  let left = podCount;
  for (let i = 0; left > 0; i++) {
    const part = content[i]!.room >= left ? tightestOf(content.slice(i), left)! : content[i]!;
    placement.push(...fill(part, Math.min(left, part.room)));
    left -= part.room;
  }
  return placement;
}

/** Returns the first of those with the least room for `podCount` pods. */
function tightestOf<T extends { readonly room: number }>(
  options: readonly T[],
  podCount: number,
): T | undefined {
  let best: T | undefined;
  for (const option of options)
    if (option.room >= podCount && option.room < (best?.room ?? Infinity)) best = option;
  return best;
}
