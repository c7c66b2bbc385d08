import { aggregatedDiscovery } from '../../../../src/api/meta/discovery.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import type { Operation } from '../objects/population.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';
import { widgetDefinition, widgets } from './widgets.ts';

/**
 * Limits discovery to `refs`. Its action makes the group `apps` unavailable, as an aggregated API can be, and serves
 * custom resources in another version for that time.
 */
export function discoveryOutage(
  { api, faults, world, rules }: Run,
  refs: readonly ResourceRef<ApiObject>[],
  recoveryMillis = 0,
) {
  const resources = refs.map((ref) => api.historyOf(ref).resource);
  const others = resources
    .filter(({ group }) => group !== 'apps')
    .map((one) => (one.isCustom ? { ...one, version: 'v2' } : one));
  let untilMillis = 0;
  api.discovered = refs;
  if (refs.includes(widgets)) api.put(api.refOf('customresourcedefinitions'), widgetDefinition);
  api.handlers.set('/apis', () =>
    world.now < untilMillis
      ? aggregatedDiscovery(others, 'apis', 'v2', [{ group: 'apps', version: 'v1' }])
      : aggregatedDiscovery(resources, 'apis'),
  );
  return {
    actions: {
      'discovery-outage': (length: string) =>
        rules.excuseUntil((untilMillis = faults.endOf(length)) + recoveryMillis),
    },
    hasOccurred: () => untilMillis > 0,
  };
}

export function planDiscoveryOutage(plan: Plan): Operation {
  return (at) => plan.add(at, 'discovery-outage', `${plan.magnitude(1000, 100_000)}ms`);
}
