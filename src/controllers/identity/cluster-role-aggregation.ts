import { equalJson } from '../../api/formats/json.ts';
import { matchesLabelSelector } from '../../api/meta/selector.ts';
import type { ClusterRole, PolicyRule } from '../../api/types/rbac.ts';
import { compareStrings } from '../../base/order.ts';
import { keyOf } from '../../client/informer.ts';
import { clusterRoles } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';

/** Fills aggregated ClusterRoles, such as `view`, with the rules of the roles that match their selectors. */
export const clusterRoleAggregation: Controller = reconcilingController(
  'clusterrole-aggregation-controller',
  1,
  ({ client, informers }, queue) => {
    const informer = informers.get(clusterRoles);
    // Any role can affect any aggregated role, and there are few of those, so enqueue them all.
    const aggregatedKeys = (): readonly string[] =>
      informer.lister.list().flatMap((role) => (role.aggregationRule === undefined ? [] : [keyOf(role)]));
    const roles = enqueueFrom(informer, queue, aggregatedKeys);
    return async (name) => {
      const role = roles.get(name);
      if (role?.aggregationRule === undefined) return;
      const rules = aggregatedRules(role, roles.list());
      if (equalJson(rules, role.rules ?? [])) return;
      await client.resource(clusterRoles).update({ ...role, rules });
    };
  },
);

/**
 * Returns the deduplicated rules of the selected roles, in order of role name. It follows the selectors of aggregated
 * roles instead of reading their rules, which roles that select each other would pass around forever.
 */
export function aggregatedRules(role: ClusterRole, all: readonly ClusterRole[]): readonly PolicyRule[] {
  const sorted = all.toSorted((a, b) => compareStrings(a.metadata.name, b.metadata.name));
  const visited = new Set([role.metadata.name]);
  const aggregated: PolicyRule[] = [];
  const collect = ({ aggregationRule, rules }: ClusterRole): void => {
    for (const rule of aggregationRule === undefined ? (rules ?? []) : [])
      if (!aggregated.some((existing) => equalJson(existing, rule))) aggregated.push(rule);
    for (const selector of aggregationRule?.clusterRoleSelectors ?? []) {
      for (const other of sorted) {
        const { name, labels } = other.metadata;
        if (visited.has(name) || !matchesLabelSelector(selector, labels)) continue;
        visited.add(name);
        collect(other);
      }
    }
  };
  collect(role);
  return aggregated;
}
