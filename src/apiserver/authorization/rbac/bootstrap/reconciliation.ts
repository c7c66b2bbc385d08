import { equalJson, listOf, mapOf } from '../../../../api/formats/json.ts';
import type { JsonMap } from '../../../../api/formats/json.ts';
import { isApiError } from '../../../../api/meta/status.ts';
import type { ApiObject } from '../../../../api/types/meta.ts';
import type { PolicyRule } from '../../../../api/types/rbac.ts';
import { must } from '../../../../base/assert.ts';
import { defineLimit } from '../../../../base/limits.ts';
import type { Random } from '../../../../platform/random.ts';
import type { Registries } from '../../../registry/registries.ts';
import type { Registry } from '../../../registry/registry.ts';
import { ownWrites } from '../../../requests/write-options.ts';
import { missingRules } from '../coverage.ts';
import { rbacGroup } from '../rule-resolver.ts';
import { bootstrapPolicy } from './policy.ts';
import type { PolicyObject } from './policy.ts';

/** The number of concurrent writes. They share the store's disk syncs. */
const writesMax = defineLimit('apiserver.rbac-bootstrap-writes', 32, [8, 32]);

const protection = 'rbac.authorization.kubernetes.io/autoupdate';

/**
 * Creates the default roles and bindings, and adds missing rules and subjects to existing ones. Additions by
 * users are kept. Several servers may run this at once: each starts at a random position and skips what the
 * others have done. Rejects with EtcdError if the store is unavailable.
 */
export async function ensureRbacPolicy(registries: Registries, random: Random): Promise<void> {
  const all = Object.entries(bootstrapPolicy()).flatMap(([resource, objects]) => {
    const registry = registries.of(must(registries.find(rbacGroup, 'v1', resource)));
    return objects.map((object) => ({ registry, object }));
  });
  const start = random.integer(all.length);
  const rotated = [...all.slice(start), ...all.slice(0, start)];
  for (let at = 0; at < rotated.length; at += writesMax.value) {
    const batch = rotated.slice(at, at + writesMax.value);
    await Promise.all(batch.map(({ registry, object }) => ensure(registry, object)));
  }
}

async function ensure(registry: Registry, expected: PolicyObject): Promise<void> {
  const { namespace, name } = expected.metadata;
  try {
    // On a new cluster all objects are missing, and `get` would throw an error for each.
    const existing = registry.cache.ready
      ? registry.peek(namespace, name)
      : await registry.get(namespace, name);
    if (existing !== undefined) {
      if (reconciled(existing, expected) === existing) return;
      await registry.update(namespace, name, (current) => reconciled(must(current), expected), ownWrites);
      return;
    }
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
  }
  try {
    await registry.create(expected, namespace, ownWrites);
  } catch (error) {
    // Another server created it first.
    if (!isApiError(error, 'AlreadyExists')) throw error;
  }
}

/**
 * Merges `expected` into `existing`. Returns `existing` itself if nothing is missing or auto-update is
 * disabled for it.
 */
export function reconciled(existing: ApiObject, expected: PolicyObject): ApiObject {
  const { labels, annotations } = existing.metadata;
  if (annotations?.[protection] === 'false') return existing;
  const [object, wanted] = [existing as unknown as JsonMap, expected as unknown as JsonMap];
  const rules = listOf(object['rules']) as readonly PolicyRule[];
  const wantedRules = listOf(wanted['rules']) as readonly PolicyRule[];
  const missing = equalJson(rules, wantedRules) ? [] : missingRules(rules, wantedRules);
  const subjects = listOf(object['subjects']);
  const missingSubjects = listOf(wanted['subjects']).filter(
    (one) => !subjects.some((each) => equalJson(each, one)),
  );
  const metadata = {
    ...existing.metadata,
    labels: { ...expected.metadata.labels, ...labels },
    annotations: { ...expected.metadata.annotations, ...annotations },
  };
  const aggregationRule = mapOf(wanted['aggregationRule']);
  const isAggregated = equalJson(mapOf(object['aggregationRule']), aggregationRule);
  if (
    missing.length + missingSubjects.length === 0 &&
    isAggregated &&
    equalJson(metadata, existing.metadata)
  ) {
    return existing;
  }
  return {
    ...existing,
    metadata,
    ...(missing.length > 0 && { rules: [...rules, ...missing] }),
    ...(missingSubjects.length > 0 && { subjects: [...subjects, ...missingSubjects] }),
    ...(!isAggregated && { aggregationRule: wanted['aggregationRule'] }),
  } as ApiObject;
}
