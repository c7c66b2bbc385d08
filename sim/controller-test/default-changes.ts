/** Derives the changes of a test without `--changes` from the manifests. */

import { validateObject } from '../../src/api/manifests/manifest-check.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import { listOf } from '../../src/base/text.ts';
import { namespaceOf, type Manifest } from '../manifests/manifest.ts';
import { specOf } from '../manifests/workloads.ts';
import type { Change, DefaultChanges } from '../scenario/controller-run/controller-test.ts';
import { editsMax, guessEdits } from './guess-edits.ts';
import { stringsAt } from '../manifests/fields.ts';

/** The kinds that can be deleted and created again without harm to permissions or volumes. */
const companionKinds = new Set([
  'ConfigMap',
  'Secret',
  'Service',
  'Ingress',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'Pod',
]);
const fieldsShownMax = 20;

export function creationOf(resources: readonly Manifest[]): Change {
  return resources.map(({ object }) => ({ apply: object }));
}

/** `image` is that of the controller. Plans refer to changes by number, so add new ones only at the end. */
export function defaultChanges(
  manifests: readonly Manifest[],
  image: string | undefined,
): {
  readonly changes: readonly Change[];
  readonly defaults: DefaultChanges;
  readonly notices: readonly string[];
} {
  const resources = manifests.filter(({ resource }) => resource.isCustom === true);
  const named = resources.filter(({ object }) => object.metadata.name !== undefined);
  const changes: Change[] = [];
  /** Returns the numbers of the changes that are not empty. */
  const add = (...all: Change[]) => all.filter(({ length }) => length > 0).map((one) => changes.push(one));
  const patchOf = (manifest: Manifest, merge: object | undefined): Change =>
    merge === undefined ? [] : [{ patch: { ...referenceTo(manifest, resources), merge } }];
  const deletionOf = (all: readonly Manifest[]): Change =>
    all.map((one) => ({ delete: referenceTo(one, resources) }));
  const scaled = (step: number): Change =>
    named.flatMap((manifest) => {
      const field = scaledFieldOf(manifest);
      return field === undefined
        ? []
        : patchOf(manifest, { spec: { [field]: Number(specOf(manifest)[field]) + step } });
    });

  add(creationOf(resources), scaled(1), scaled(0), scaled(1));
  const deletions = add(deletionOf(named));
  add(creationOf(named));

  const firstGuess = changes.length + 1;
  const guesses = named.map((manifest) => ({
    manifest,
    ...guessEdits(manifest, manifests, scaledFieldOf(manifest)),
  }));
  const edits = add(
    ...Array.from({ length: editsMax }, (_, i) =>
      guesses.flatMap(({ manifest, patches }) => patchOf(manifest, patches[i])),
    ),
  );
  const companions = findCompanions(named, manifests, image);
  if (edits.length + companions.length > 0) deletions.push(...add(deletionOf(named)));
  // The companions are deleted last, because a finalizer may need them.
  if (companions.length > 0) add(deletionOf(companions), creationOf([...companions, ...named]));

  const notices = guesses
    .filter(({ untouched }) => untouched.length > 0)
    .map(
      ({ manifest: { object }, untouched }) =>
        `no change touches ${listOf(untouched, fieldsShownMax)} of ${object.kind} ${object.metadata.name}; use --changes to test that`,
    );
  return { changes, defaults: { firstGuess, edits, deletions }, notices };
}

function scaledFieldOf(manifest: Manifest): string | undefined {
  const spec = specOf(manifest);
  const field = ['replicas', 'size'].find((one) => Number.isInteger(spec[one]));
  if (field === undefined) return undefined;
  const larger = { ...manifest.object, spec: { ...spec, [field]: Number(spec[field]) + 1 } };
  return validateObject(larger, manifest.resource) === undefined ? field : undefined;
}

/** Returns the objects that the custom resources seem to refer to, except those that the controller needs to run. */
function findCompanions(
  resources: readonly Manifest[],
  manifests: readonly Manifest[],
  image: string | undefined,
): readonly Manifest[] {
  const mentioned = new Set(
    resources
      .flatMap((one) => [
        one.object.metadata.name!,
        namespaceOf(one) ?? 'default',
        ...stringsAt(specOf(one), /./),
      ])
      .flatMap((text) => text.split('/')),
  );
  const ofController = manifests.filter(
    ({ object, resource }) =>
      resource.isCustom !== true &&
      (/WebhookConfiguration$|^CustomResourceDefinition$/.test(object.kind) ||
        stringsAt(object, /^image$/).some((one) => one === image)),
  );
  const needed = new Set(ofController.flatMap(({ object }) => stringsAt(object, /^(name|secretName)$/)));
  return manifests.filter((manifest) => {
    const { object, resource, hook, isStandIn } = manifest;
    const { name, labels = {} } = object.metadata;
    if (resource.isCustom === true || !companionKinds.has(object.kind) || (hook ?? isStandIn) !== undefined)
      return false;
    if (name === undefined || needed.has(name) || !mentioned.has(namespaceOf(manifest) ?? 'default'))
      return false;
    return [name, ...Object.values(labels)].some((one) => mentioned.has(one));
  });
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
