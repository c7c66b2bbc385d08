/** Finds the controller's identity in a user's manifests. */

import { listOf, mapOf, textOf } from '../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { workloadsOf, type Workload } from '../manifests/workloads.ts';
import { matchesImage } from '../cluster/containers/behaviour.ts';
import { namespaceOf, type Manifest } from '../manifests/manifest.ts';
import type { TestedController } from '../scenario/controller-run/controller-test.ts';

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
