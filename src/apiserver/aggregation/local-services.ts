import { mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { apiServices } from '../../api/kinds/apiservices.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import { unconditional } from '../requests/delete-options.ts';
import type { Registries } from '../registry/registries.ts';
import { ownWrites } from '../requests/write-options.ts';

const managedLabel = 'kube-aggregator.kubernetes.io/automanaged';

/** The priorities that Kubernetes gives its built-in groups. */
const groupPriorities: Readonly<Record<string, number>> = {
  '': 18_000,
  apps: 17_800,
  'events.k8s.io': 17_750,
  'authentication.k8s.io': 17_700,
  'authorization.k8s.io': 17_600,
  autoscaling: 17_500,
  batch: 17_400,
  'certificates.k8s.io': 17_300,
  'networking.k8s.io': 17_200,
  policy: 17_100,
  'rbac.authorization.k8s.io': 17_000,
  'storage.k8s.io': 16_800,
  'apiextensions.k8s.io': 16_700,
  'admissionregistration.k8s.io': 16_700,
  'scheduling.k8s.io': 16_600,
  'coordination.k8s.io': 16_500,
  'node.k8s.io': 16_300,
  'discovery.k8s.io': 16_200,
  'resource.k8s.io': 16_200,
  'flowcontrol.apiserver.k8s.io': 16_100,
};
const versionPriorities: Readonly<Record<string, number>> = {
  'v1.': 1,
  'v2.autoscaling': 30,
  'v1.resource.k8s.io': 21,
  'v1.flowcontrol.apiserver.k8s.io': 21,
};
const [customGroupPriority, customVersionPriority, ownVersionPriority] = [1000, 100, 15];

/**
 * Maintains one APIService for each group version that this server serves. APIServices created by clients are
 * left alone.
 */
export async function reconcileLocalServices(
  registries: Registries,
  served: readonly ServedResource[],
): Promise<void> {
  const registry = registries.of(apiServices);
  await registry.waitUntilReady();
  const present = new Map(registry.cachedObjects().map((object) => [object.metadata.name, object]));
  const wanted = new Map<string, NewObject<ApiObject>>();
  for (const resource of served) {
    // kube-aggregator has no APIService for its own group.
    if (resource.group === apiServices.group) continue;
    const service = localServiceOf(resource);
    wanted.set(service.metadata.name!, service);
  }
  const missing = [...wanted].filter(([name]) => !present.has(name)).map(([, service]) => service);
  const obsolete = [...present].filter(
    ([name, { metadata }]) => !wanted.has(name) && metadata.labels?.[managedLabel] === 'true',
  );
  await Promise.all([
    ...missing.map((service) =>
      ignoring('AlreadyExists', () => registry.create(service, undefined, ownWrites)),
    ),
    ...obsolete.map(([name]) =>
      ignoring('NotFound', () => registry.delete(undefined, name, unconditional, ownWrites)),
    ),
  ]);
}

function localServiceOf({ group, version, isCustom = false }: ServedResource): NewObject<ApiObject> {
  const name = `${version}.${group}`;
  const spec: JsonMap = {
    ...(group === '' ? {} : { group }),
    version,
    groupPriorityMinimum: groupPriorities[group] ?? customGroupPriority,
    versionPriority: versionPriorities[name] ?? (isCustom ? customVersionPriority : ownVersionPriority),
  };
  const metadata = { name, labels: { [managedLabel]: isCustom ? 'true' : 'onstart' } };
  return { kind: apiServices.kind, apiVersion: 'apiregistration.k8s.io/v1', metadata, ...mapOf({ spec }) };
}

/** Ignores errors with the given reason, because another server may have made the same write first. */
async function ignoring(reason: 'AlreadyExists' | 'NotFound', write: () => Promise<unknown>): Promise<void> {
  try {
    await write();
  } catch (error) {
    if (!isApiError(error, reason)) throw error;
  }
}
