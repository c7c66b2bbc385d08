import { mapOf } from '../../src/api/formats/json.ts';
import type { DirectAccess } from '../cluster/lean/lean-clients.ts';
import type { Scenario } from './scenario.ts';

const accessControl =
  /"(?:cluster)?role(?:binding)?s?[".]|"(?:system|drydock):|flowschema|prioritylevel|apiservice|authorizer/i;

/**
 * Returns how the components may bypass the API server's filters, or undefined if that could change the
 * result. With `provider: managed` the default checkers do not matter, so that they can check a replay.
 */
export function directAccessOf(scenario: Scenario): DirectAccess | undefined {
  const { cluster, timeline, workload, expect } = scenario;
  const touched = new Set(timeline.map(({ action, written }) => action.touches(written).requests));
  const isDirect =
    cluster.controlPlane === 'lean' &&
    (cluster.provider === 'managed' || scenario.trustsCluster === true) &&
    (cluster.policy ?? cluster.apiCapacity ?? cluster.given.audit) === undefined &&
    scenario.guests.length + expect.always.length + expect.extensionCheckers.length === 0 &&
    Object.keys(workload).every((name) => name === 'service' || name === 'health') &&
    !touched.has('internals') &&
    timeline.every(({ user }) => user === undefined) &&
    !scenario.usesAccessControl;
  return isDirect ? { hasNetworkFaults: touched.has('connections') } : undefined;
}

/** Reports whether objects, steps or expectations may read or change the built-in roles, flow control or APIServices. */
export function mentionsAccessControl(written: readonly unknown[]): boolean {
  const text = JSON.stringify(written, (_key, value: unknown) => {
    if (typeof value === 'bigint') return undefined;
    const { apiVersion, metadata } = mapOf(value);
    // An application's own roles take nothing from the components, so only the name of most objects matters.
    const isPlain = typeof apiVersion === 'string' && !/^(?:admission|flowcontrol)/.test(apiVersion);
    return isPlain ? (mapOf(metadata)['name'] ?? value) : value;
  });
  return accessControl.test(text);
}
