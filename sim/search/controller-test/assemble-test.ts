/** Finds the controller's identity and the custom resources in a user's manifests. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { validateObject } from '../../../src/api/manifests/manifest-check.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { specOf, workloadsOf, type Workload } from '../../cluster/manifests/workloads.ts';
import { matchesImage } from '../../cluster/containers/behaviour.ts';
import { namespaceOf, type Manifest } from '../../cluster/manifests/manifest.ts';
import type { Change, TestedController } from '../../scenario/controller-run/controller-test.ts';

export interface Placement extends Pick<TestedController, 'serviceAccount' | 'image'> {
  /** The objects to install. The controller's workload has one replica. */
  readonly objects: readonly NewObject<ApiObject>[];
  readonly notice?: string;
}

const adminAccount = { kind: 'ServiceAccount', name: 'controller', namespace: 'default' };

/** Decides where and as whom the controller runs. `chosen` has the user's flags. */
export function placeController(
  manifests: readonly Manifest[],
  chosen: { readonly image?: string; readonly serviceAccount?: string },
): Result<Placement, string> {
  const installed = manifests.filter(({ resource }) => resource.isCustom !== true);
  const objects = [...new Set(installed.map(({ object }) => object))];
  // Helm hooks have accounts of their own.
  const permanent = installed.filter(({ hook }) => hook === undefined);
  const bound = [...new Set(permanent.flatMap(accountsBoundBy))];
  const workloads = workloadsOf(permanent).filter(({ kind }) => kind !== 'Job' && kind !== 'CronJob');
  const wanted = chosen.serviceAccount;
  const isWanted = (account: string): boolean =>
    wanted === undefined || account === wanted || account.endsWith(`/${wanted}`);
  const candidates = workloads.flatMap((workload) =>
    workload.spec.containers
      .filter(({ image = '' }) =>
        chosen.image === undefined
          ? bound.includes(accountOf(workload)) && !image.includes('kube-rbac-proxy')
          : matchesImage(chosen.image, image),
      )
      .filter(() => isWanted(accountOf(workload)))
      .map((container) => ({ workload, container })),
  );
  const named = candidates.filter(({ container }) => /manager|operator|controller/.test(container.name));
  const [found, another] = named.length === 1 ? named : candidates;
  if (another !== undefined) {
    const list = candidates
      .map(({ workload, container }) => `${container.image} as ${accountOf(workload)}`)
      .join(', ');
    return err(
      `several containers could be the controller (${list}); choose one with --image or --service-account`,
    );
  }
  if (found !== undefined) {
    const { manifest } = found.workload;
    const single =
      found.workload.replicas === 1
        ? manifest.object
        : { ...manifest.object, spec: { ...mapOf(mapOf(manifest.object)['spec']), replicas: 1 } };
    return ok({
      objects: objects.map((object) => (object === manifest.object ? single : object)),
      serviceAccount: accountOf(found.workload),
      image: found.container.image ?? '',
      ...(single !== manifest.object && {
        notice: 'the controller runs with one replica, so that every fault reaches the leader',
      }),
    });
  }
  if (chosen.image !== undefined)
    return err(`invalid --image ${JSON.stringify(chosen.image)}: no container in the manifests has it`);
  const defined = permanent.flatMap((one) =>
    one.object.kind === 'ServiceAccount' ? `${namespaceOf(one)}/${one.object.metadata.name}` : [],
  );
  const accounts = [...new Set(wanted === undefined ? bound : [...bound, ...defined])].filter(isWanted);
  if (accounts.length > 1)
    return err(
      `the manifests have the service accounts ${accounts.join(', ')}; choose one with --service-account`,
    );
  if (accounts[0] !== undefined) {
    const [namespace = '', name = ''] = accounts[0].split('/');
    const missing =
      defined.includes(accounts[0]) || name === 'default'
        ? []
        : [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { namespace, name } }];
    return ok({ objects: [...objects, ...missing], serviceAccount: accounts[0] });
  }
  if (wanted !== undefined)
    return err(`invalid --service-account ${JSON.stringify(wanted)}: the manifests do not define it`);
  const { kind, ...metadata } = adminAccount;
  const binding = {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'drydock-controller' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [adminAccount],
  };
  return ok({
    objects: [...objects, { apiVersion: 'v1', kind, metadata }, binding],
    serviceAccount: `${metadata.namespace}/${metadata.name}`,
    notice: 'the controller runs as cluster-admin, because the manifests bind no role to a service account',
  });
}

function accountOf({ namespace, spec }: Workload): string {
  return `${namespace}/${spec.serviceAccountName ?? 'default'}`;
}

function accountsBoundBy(manifest: Manifest): readonly string[] {
  if (!manifest.object.kind.endsWith('RoleBinding')) return [];
  return listOf(mapOf(manifest.object)['subjects'])
    .map(mapOf)
    .filter(({ kind }) => kind === 'ServiceAccount')
    .map(({ namespace, name }) => `${textOf(namespace) || namespaceOf(manifest)}/${textOf(name)}`);
}

export function creationOf(resources: readonly Manifest[]): Change {
  return resources.map(({ object }) => ({ apply: object }));
}

/** Returns what follows the creation by default: scale up, down and up where that is possible, delete, create. */
export function defaultChanges(resources: readonly Manifest[]): readonly Change[] {
  const named = resources.filter(({ object }) => object.metadata.name !== undefined);
  const scaled = (step: number): Change =>
    named.flatMap((manifest) => {
      const spec = specOf(manifest);
      const field = ['replicas', 'size'].find((one) => Number.isInteger(spec[one]));
      if (field === undefined) return [];
      const larger = { ...manifest.object, spec: { ...spec, [field]: Number(spec[field]) + 1 } };
      if (validateObject(larger, manifest.resource) !== undefined) return [];
      return {
        patch: {
          ...referenceTo(manifest, resources),
          merge: { spec: { [field]: Number(spec[field]) + step } },
        },
      };
    });
  const deletion = named.map((manifest) => ({ delete: referenceTo(manifest, resources) }));
  return [scaled(1), scaled(0), scaled(1), deletion, creationOf(named)].filter(({ length }) => length > 0);
}

function referenceTo(manifest: Manifest, all: readonly Manifest[]): Readonly<Record<string, unknown>> {
  const { resource, object } = manifest;
  const namespace = namespaceOf(manifest) ?? 'default';
  const isAmbiguous = [...builtinResources, ...all.map((one) => one.resource)].some(
    ({ singular, group }) => singular === resource.singular && group !== resource.group,
  );
  return {
    [isAmbiguous ? `${resource.resource}.${resource.group}` : resource.singular]: object.metadata.name,
    ...(namespace !== 'default' && { namespace }),
  };
}
