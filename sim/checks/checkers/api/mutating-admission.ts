import { listOf, mapOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { builtinResources } from '../../../../src/api/meta/resources.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { isKind, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { ObjectHistory } from '../../../cluster/object-history.ts';
import { selects } from '../cluster/scheduling-rules.ts';

/** How long an API server may apply a superseded configuration, because a partition can keep its cache stale. */
const staleMillisMax = 300_000;

/** Reports whether a mutating webhook or policy can have selected the write of this version of an object. */
export function mayBeMutated(object: ApiObject, { history, exemptions }: ClusterState): boolean {
  if (matchersSince(history, -Infinity).length === 0) return false;
  const { uid, namespace, resourceVersion } = object.metadata;
  const track = history.track(uid) ?? [];
  const written = track.findLast((one) => one.object.metadata.resourceVersion === resourceVersion);
  const writtenMillis = written?.request?.sentAtMillis ?? written?.atMillis ?? 0;
  const builtin = builtinResources.find((ref) => isKind(object, ref));
  const names = [builtin?.resource ?? track[0]?.request?.resource, '*', '*/*'];
  const selectsNamespace = (selector: unknown): boolean => {
    const versions = [...history.ofKind('Namespace')]
      .flatMap((each) => each.map((one) => one.object))
      .filter(({ metadata }) => metadata.name === namespace);
    return versions.length === 0 || selectsAny(selector, versions);
  };
  const isSelected = matchersSince(history, writtenMillis - staleMillisMax).some(
    ({ rules, resourceRules, objectSelector, namespaceSelector }) =>
      listOf(rules ?? resourceRules).some((rule) =>
        names.some((name) => listOf(mapOf(rule)['resources']).includes(name)),
      ) &&
      selectsAny(objectSelector, [object, ...track.map((one) => one.object)]) &&
      selectsNamespace(namespaceSelector),
  );
  return exemptions.grant('exempt-mutating-admission', uid, isSelected);
}

/** Returns the webhooks, and the match constraints of the policies, that have existed since a time. */
function matchersSince(history: ObjectHistory, sinceMillis: number): readonly JsonMap[] {
  return ['MutatingWebhookConfiguration', 'MutatingAdmissionPolicy']
    .flatMap((kind) => [...history.ofKind(kind)])
    .flatMap((track) =>
      track.filter(({ isRemoval }, i) => !isRemoval && (track[i + 1]?.atMillis ?? Infinity) > sinceMillis),
    )
    .map(({ object }) => mapOf(object))
    .flatMap(({ webhooks, spec }) => (spec ? [mapOf(spec)['matchConstraints']] : listOf(webhooks)))
    .map(mapOf);
}

function selectsAny(selector: unknown, objects: readonly ApiObject[]): boolean {
  return objects.some(({ metadata }) => selects(mapOf(selector), metadata.labels));
}
