import type { JsonMap } from '../api/formats/json.ts';
import { Format } from './format.ts';

/**
 * Version 2 adds `version`, `agents`, and `namespaces` in place of `loopbackBlock`. Version 3 adds `nodes`, `definition`,
 * `capacity` in the agent.json of its nodes, and images in the shared store.
 */
export const localClusterFormat = new Format('local cluster format', 3);

/**
 * Converts cluster.json. Version 1 has no number of agents, so that comes from the `names` in the cluster's directory.
 *
 * @throws UserError if a newer release wrote the file at `path`
 */
export function migrateClusterPlan(stored: JsonMap, path: string, names: readonly string[]): JsonMap {
  localClusterFormat.check(stored['version'] ?? 1, path);
  const numbers = names.map((name) => Number(/^agent-(1[0-6]|[1-9])$/.exec(name)?.[1] ?? 1));
  return { agents: Math.max(1, ...numbers), ...stored, version: localClusterFormat.version };
}
