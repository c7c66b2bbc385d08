import { mapOf } from '../../src/api/formats/json.ts';
import type { DirectAccess } from '../cluster/lean/lean-clients.ts';
import type { Scenario, Step } from './scenario.ts';

/** The steps that act on open connections. */
const networkSteps = 'cut partition clog swizzle flap network reset half-open'.split(' ');
/** The steps that act on nothing between a component and the registry. */
const otherSteps = new Set([
  ...'apply patch delete scale rollout evict drain cordon uncordon recreate deploy'.split(' '),
  ...'crash kill kill-containers restart terminate pause heal clear-faults'.split(' '),
  ...'fail-in-turn upgrade-nodes reclaim registry take-down chaos'.split(' '),
]);
const accessControl =
  /"(?:cluster)?role(?:binding)?s?[".]|"(?:system|drydock):|flowschema|prioritylevel|apiservice|authorizer/i;

/**
 * Returns how the components may bypass the API server's filters, or undefined if that could change the
 * result. With `provider: managed` the default checkers do not matter, so that they can check a replay.
 */
export function directAccessOf(scenario: Scenario): DirectAccess | undefined {
  const { cluster, timeline, workload, expect } = scenario;
  const isDirect =
    cluster.controlPlane === 'lean' &&
    (cluster.provider === 'managed' || scenario.trustsCluster === true) &&
    (cluster.policy ?? cluster.apiCapacity ?? cluster.given.audit) === undefined &&
    scenario.guests.length + expect.always.length + expect.extensionCheckers.length === 0 &&
    Object.keys(workload).every((name) => name === 'service' || name === 'health') &&
    timeline.every(({ action }) => networkSteps.includes(action.name) || otherSteps.has(action.name)) &&
    !scenario.usesAccessControl;
  return isDirect ? { hasNetworkFaults: timeline.some(isNetworkFault) } : undefined;
}

function isNetworkFault({ action, written }: Step): boolean {
  return networkSteps.includes(action.name) || mapOf(written)['by'] === 'cut';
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
