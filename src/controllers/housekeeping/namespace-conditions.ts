import type { Condition } from '../../api/meta/conditions.ts';

/** An object that remains in a terminating namespace. */
export interface RemainingObject {
  /** The resource and group, such as `deployments.apps`. */
  readonly resource: string;
  readonly finalizers: readonly string[];
}

/** Everything that blocks the deletion of a namespace. */
export interface DeletionBlockers {
  readonly remaining: readonly RemainingObject[];
  /** Each `group/version` whose server is unavailable, so that its content is unknown. */
  readonly stale: readonly string[];
  /** Errors from deleting resources. */
  readonly failures: readonly string[];
}

type ReasonAndMessage = readonly [reason: string, message: string];

/** Returns the five conditions of a terminating namespace, with kube-controller-manager's order and text. */
export function namespaceConditions({ remaining, stale, failures }: DeletionBlockers): readonly Condition[] {
  const resources = remaining.map(({ resource }) => resource);
  const finalizers = remaining.flatMap((object) => object.finalizers);
  const staleText = stale
    .map((groupVersion) => `${groupVersion}: stale GroupVersion discovery: ${groupVersion}`)
    .join(', ');
  return [
    condition(
      'NamespaceDeletionDiscoveryFailure',
      ['ResourcesDiscovered', 'All resources successfully discovered'],
      stale.length > 0 && [
        'DiscoveryFailed',
        `Discovery failed for some groups, ${stale.length} failing: unable to retrieve the complete list of server APIs: ${staleText}`,
      ],
    ),
    condition(
      'NamespaceDeletionGroupVersionParsingFailure',
      ['ParsedGroupVersions', 'All legacy kube types successfully parsed'],
      false,
    ),
    condition(
      'NamespaceDeletionContentFailure',
      ['ContentDeleted', 'All content successfully deleted, may be waiting on finalization'],
      failures.length > 0 && [
        'ContentDeletionFailed',
        `Failed to delete all resource types, ${failures.length} remaining: ${failures.toSorted().join(', ')}`,
      ],
    ),
    condition(
      'NamespaceContentRemaining',
      ['ContentRemoved', 'All content successfully removed'],
      resources.length > 0 && [
        'SomeResourcesRemain',
        `Some resources are remaining: ${formatCounts(resources, 'has')}`,
      ],
    ),
    condition(
      'NamespaceFinalizersRemaining',
      ['ContentHasNoFinalizers', 'All content-preserving finalizers finished'],
      finalizers.length > 0 && [
        'SomeFinalizersRemain',
        `Some content in the namespace has finalizers remaining: ${formatCounts(finalizers, 'in')}`,
      ],
    ),
  ];
}

function condition(type: string, healthy: ReasonAndMessage, problem: ReasonAndMessage | false): Condition {
  const [reason, message] = problem || healthy;
  return { type, status: problem === false ? 'False' : 'True', reason, message };
}

function formatCounts(names: readonly string[], verb: string): string {
  const counts = new Map<string, number>();
  for (const name of names.toSorted()) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].map(([name, count]) => `${name} ${verb} ${count} resource instances`).join(', ');
}
