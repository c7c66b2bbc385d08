import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ClusterState } from '../cluster-state.ts';

const admissionKinds = [
  'MutatingWebhookConfiguration',
  'ValidatingWebhookConfiguration',
  'MutatingAdmissionPolicy',
  'ValidatingAdmissionPolicy',
].map((kind) => ({ group: 'admissionregistration.k8s.io', kind }));

/** Reports whether an admission webhook or policy has a rule for an API group. */
export function hasAdmissionRule(state: ClusterState, group: string): boolean {
  return admissionKinds.some((kind) => state.list(kind).some((object) => matchesGroup(object, group)));
}

function matchesGroup(object: ApiObject, wanted: string): boolean {
  const { webhooks, spec } = mapOf(object);
  return [
    ...listOf(webhooks).flatMap((webhook) => listOf(mapOf(webhook)['rules'])),
    ...listOf(mapOf(mapOf(spec)['matchConstraints'])['resourceRules']),
  ].some((rule) => listOf(mapOf(rule)['apiGroups']).some((group) => group === '*' || group === wanted));
}

/** Matches the requests that can return the Lease of a node, the scheduler or the controller manager. */
export const systemLeasesPath =
  /^\/apis\/coordination\.k8s\.io\/v1\/(?:leases|namespaces\/(?:kube-node-lease\/|kube-system\/leases(?:\/kube-|\?|$)))/;
