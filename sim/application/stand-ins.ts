/** Creates the objects that a real cluster would provide for an application, but its manifests do not contain. */

import { storageClassOf } from '../../src/api/kinds/volumes.ts';
import { listOf, mapOf } from '../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { classFieldsFor } from '../manifests/storage-classes.ts';
import { fieldAt, stringsAt } from '../manifests/fields.ts';
import { identityOf, titleOf, type Manifest } from '../manifests/manifest.ts';
import { podTemplateOf } from '../manifests/pod-templates.ts';
import type { Workload } from '../manifests/workloads.ts';
import type { ObjectNote } from '../manifests/notices.ts';

export interface StandIn {
  readonly object: NewObject<ApiObject>;
  readonly note: ObjectNote;
}

const classFields = {
  StorageClass: /storage[_-]?class_?(?:name)?$/i,
  PriorityClass: /priority_?class_?(?:name)?$/i,
};

export function standInsFor(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
): readonly StandIn[] {
  return [
    ...storageStandIns(
      manifests,
      manifests.flatMap(storageClassesOf),
      classFieldsFor,
      'with the storage that its name suggests, by default zonal disks',
    ),
    ...priorityStandIns(
      manifests,
      workloads.map(({ spec }) => spec.priorityClassName),
    ),
  ];
}

/** The new version supplies the storage and classes that the old one lacked, because their fields are immutable. */
export function standInsBefore(
  current: readonly Manifest[],
  old: readonly Manifest[],
  workloads: readonly Workload[],
): readonly StandIn['object'][] {
  const assumed = new Set(old.filter(({ isStandIn }) => isStandIn).map(identityOf));
  const storage = current.filter(
    (one) => one.object.kind.startsWith('PersistentVolume') && assumed.has(identityOf(one)),
  );
  const given = storage.filter(({ isStandIn }) => isStandIn !== true);
  const classes = standInsFor([...old, ...given], workloads).map(
    ({ object }) => current.find((one) => titleOf(one.object) === titleOf(object))?.object ?? object,
  );
  return [...classes, ...given.map(({ object }) => object)];
}

/**
 * Returns the stand-ins of a controller test. A custom resource can name a class anywhere, so the manifests and
 * `changes` are searched for the usual field names.
 */
export function standInsForController(manifests: readonly Manifest[], changes: unknown): readonly StandIn[] {
  const named = (field: RegExp): readonly string[] =>
    stringsAt([manifests.map(({ object }) => object), changes], field).filter((name) =>
      /^[a-z\d]([a-z\d.-]*[a-z\d])?$/.test(name),
    );
  return [
    ...storageStandIns(
      manifests,
      named(classFields.StorageClass),
      () => ({ ...classFieldsFor('local'), allowVolumeExpansion: true }),
      'with volumes that are local to one node',
    ),
    ...priorityStandIns(manifests, named(classFields.PriorityClass)),
  ];
}

/** The classes of the application's own PersistentVolumes need no stand-in. */
function storageStandIns(
  manifests: readonly Manifest[],
  names: readonly string[],
  fieldsFor: (name: string) => object,
  what: string,
): readonly StandIn[] {
  const provided = new Set(
    manifests.flatMap(({ object, isStandIn }) =>
      object.kind === 'PersistentVolume' && isStandIn !== true ? storageClassOf(object) : [],
    ),
  );
  const missing = names.filter((name) => name !== 'local-path' && !provided.has(name));
  return standIns(
    manifests,
    { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' },
    missing,
    fieldsFor,
    what,
  );
}

function priorityStandIns(
  manifests: readonly Manifest[],
  names: readonly (string | undefined)[],
): readonly StandIn[] {
  const missing = names.filter((name) => name?.startsWith('system-') !== true);
  const type = { apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass' } as const;
  return standIns(manifests, type, missing, () => ({ value: 0 }), 'with priority 0');
}

function standIns(
  manifests: readonly Manifest[],
  { apiVersion, kind }: { readonly apiVersion: string; readonly kind: keyof typeof classFields },
  names: readonly unknown[],
  fieldsFor: (name: string) => object,
  what: string,
): readonly StandIn[] {
  return [...new Set(names)]
    .filter((name) => typeof name === 'string' && name !== '')
    .filter((name) => !manifests.some(({ object }) => object.kind === kind && object.metadata.name === name))
    .map((name) => ({
      object: { apiVersion, kind, metadata: { name: String(name) }, ...fieldsFor(String(name)) },
      note: {
        type: 'stand-in' as const,
        object: `${kind} ${String(name)}`,
        location:
          manifests.find(({ object }) => stringsAt(object, classFields[kind]).includes(String(name)))
            ?.location ?? '',
        text: `is created ${what}, because no manifest defines it`,
      },
    }));
}

/** Returns the classes that the claims of an object name. */
export function storageClassesOf(manifest: Manifest): readonly string[] {
  const { object } = manifest;
  const claims = [
    ...(object.kind === 'PersistentVolumeClaim' ? [object] : []),
    ...(object.kind === 'StatefulSet' ? listOf(fieldAt(object, 'spec', 'volumeClaimTemplates')) : []),
    ...listOf(fieldAt(podTemplateOf(manifest), 'spec', 'volumes')).map((one) =>
      fieldAt(one, 'ephemeral', 'volumeClaimTemplate'),
    ),
  ];
  return claims.map(mapOf).map(storageClassOf);
}
