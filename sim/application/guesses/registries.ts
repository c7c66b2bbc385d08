/** Compares the registries of images with the credentials in the manifests. Simulated pulls need none. */

import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import { dataIn } from '../../cluster/containers/container-settings.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { referencesIn } from '../../manifests/placeholders.ts';
import type { ContainerFacts } from '../container-facts.ts';

function registryOf({ container }: ContainerFacts): string {
  return /^([^/]*[.:][^/]*)\//.exec(container.image)?.[1] ?? 'docker.io';
}

/** Returns the name of a Secret for the container's registry, if its pod has no pull secret at all. */
export function omittedPullSecret(
  facts: ContainerFacts,
  all: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): string | undefined {
  const hasSecrets = ({ workload: { spec, namespace } }: ContainerFacts): boolean => {
    const title = `ServiceAccount ${spec.serviceAccountName || 'default'}`;
    const account = manifests.find((one) => titleOf(one.object) === title && namespaceOf(one) === namespace);
    return [spec, account?.object].some((one) => listOf(mapOf(one)['imagePullSecrets']).length > 0);
  };
  const secret = manifests.find(({ object }) =>
    dataIn(object.kind, object).get('.dockerconfigjson')?.split(/["/]/).includes(registryOf(facts)),
  );
  if (secret === undefined || hasSecrets(facts)) return undefined;
  // One registry can have both public and private projects.
  const projectOf = ({ container }: ContainerFacts): string => container.image.replace(/[^/]*$/, '');
  const readsSecret = ({ workload: { namespace, spec } }: ContainerFacts): boolean =>
    namespace === namespaceOf(secret) &&
    referencesIn(spec).some(({ name }) => name === secret.object.metadata.name);
  const users = all.filter((one) => hasSecrets(one) || readsSecret(one));
  const isMeant = users.length === 0 || users.some((one) => projectOf(one) === projectOf(facts));
  return isMeant ? secret.object.metadata.name : undefined;
}
