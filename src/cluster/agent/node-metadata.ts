/** Applies the labels and taints that the operator has configured for a node. */

import { ApiError } from '../../api/meta/status.ts';
import type { Node, Taint } from '../../api/types/node.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { nodes } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { PollFailures } from '../poll-failures.ts';

export interface NodeMetadata {
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
}

/** These record the configuration of the last start, which distinguishes its entries from an administrator's. */
const labelsAnnotation = 'drydock.dev/configured-labels';
const taintsAnnotation = 'drydock.dev/configured-taints';
const retryMillis = 2000;

/** Returns the annotations that record `metadata` on a Node. */
export function metadataAnnotations({ labels, taints }: NodeMetadata): Record<string, string> {
  const annotations = {
    [labelsAnnotation]: Object.keys(labels).toSorted().join(','),
    [taintsAnnotation]: taints.map(formatTaint).join(','),
  };
  return Object.fromEntries(Object.entries(annotations).filter(([, value]) => value !== ''));
}

/**
 * Sets the configured labels, and removes those that are no longer configured. A node may not change its own taints
 * (NodeRestriction), so this only logs how they differ. Retries until the Node exists or `signal` aborts.
 */
export async function applyNodeMetadata(
  platform: Pick<Platform, 'clock' | 'logger' | 'metrics'>,
  client: ApiClient,
  { nodeName, metadata }: { readonly nodeName: string; readonly metadata: NodeMetadata },
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger } = platform;
  const failures = new PollFailures(platform, 'node-labels', 'failed to apply node labels, retrying');
  while (!signal.aborted) {
    try {
      const node = await client.resource(nodes).get(nodeName);
      const patch = metadataPatch(node, metadata);
      if (patch !== undefined) await client.resource(nodes).patch(nodeName, patch, { type: 'merge' });
      const changes = taintChanges(node, metadata.taints);
      if (changes.length > 0) {
        logger.warn('node-taint applies only when the node registers', {
          remedy: `kubectl taint node ${nodeName} --overwrite ${changes.join(' ')}`,
        });
      }
      failures.succeeded();
      return;
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      failures.failed(error.message);
      await clock.sleep(retryMillis, signal);
    }
  }
}

function metadataPatch(node: Node, metadata: NodeMetadata): object | undefined {
  const { labels, annotations } = node.metadata;
  const removed = recorded(node, labelsAnnotation).map((key) => [key, null] as const);
  // A taint stays on record until an administrator has removed it, so that each start repeats the warning.
  const taints = [...metadata.taints, ...staleTaints(node, metadata.taints)];
  const changes = {
    labels: changesOf(labels, { ...Object.fromEntries(removed), ...metadata.labels }),
    annotations: changesOf(annotations, {
      [labelsAnnotation]: null,
      [taintsAnnotation]: null,
      ...metadataAnnotations({ ...metadata, taints }),
    }),
  };
  return Object.keys({ ...changes.labels, ...changes.annotations }).length === 0
    ? undefined
    : { metadata: changes };
}

/** Returns the entries of `wanted` that differ from `current`. Null stands for an absent key. */
function changesOf(
  current: Readonly<Record<string, string>> | undefined,
  wanted: Readonly<Record<string, string | null>>,
): object {
  return Object.fromEntries(
    Object.entries(wanted).filter(([key, value]) => (current?.[key] ?? null) !== value),
  );
}

/** Returns the arguments with which `kubectl taint` gives the Node the configured taints. */
function taintChanges(node: Node, taints: readonly Taint[]): readonly string[] {
  const present = new Set(node.spec.taints?.map(formatTaint));
  return [
    ...taints.map(formatTaint).filter((taint) => !present.has(taint)),
    ...staleTaints(node, taints).map(({ key, effect }) => `${key}:${effect}-`),
  ];
}

/** Returns the Node's taints that were configured earlier, and that none of `taints` replaces. */
function staleTaints(node: Node, taints: readonly Taint[]): readonly Taint[] {
  const earlier = recorded(node, taintsAnnotation);
  return (node.spec.taints ?? []).filter(
    (taint) =>
      earlier.includes(formatTaint(taint)) &&
      !taints.some(({ key, effect }) => key === taint.key && effect === taint.effect),
  );
}

function recorded({ metadata }: Node, annotation: string): readonly string[] {
  return metadata.annotations?.[annotation]?.split(',') ?? [];
}

export function formatTaint({ key, value = '', effect }: Taint): string {
  return `${key}${value === '' ? '' : `=${value}`}:${effect}`;
}
