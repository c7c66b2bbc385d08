/** Decides whether an object that the input refers to, but lacks, is a mistake or exists elsewhere. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { storageClassOf } from '../../../src/api/kinds/volumes.ts';
import { backendsOf } from '../../checks/availability/ingress-backends.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { isGatewayObject } from '../../manifests/gateway-api.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { placementOf } from '../../manifests/outside-fields.ts';
import { isImplied, requirementsOf, roleAllows, stringsIn } from '../../manifests/placeholders.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import type { ObjectName } from '../../manifests/reader-report.ts';
import { isSameRelease } from '../../manifests/releases.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { areSimilar, areVariants, isMisspelling } from '../guesses/similar-names.ts';
import { storageClassesOf } from '../stand-ins.ts';

interface Reference {
  readonly from: Manifest;
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string;
}

const scalableKinds = new Set(['Deployment', 'StatefulSet', 'ReplicaSet']);
const rolloutServices = ['activeService', 'previewService', 'stableService', 'canaryService'];
/** Every cluster has these. */
const builtIn = /^(?:PriorityClass system-|Service kubernetes$|Role (?:system:|extension-apiserver-))/;

/** `reported` has the objects that an error already names. */
export function* missingObjects(
  manifests: readonly Manifest[],
  foreign: readonly Manifest['object'][],
  isComplete: boolean,
  reported: readonly ObjectName[] = [],
): Iterable<Cause> {
  const given = manifests.filter(
    ({ isStandIn, translatedFrom }) => isStandIn !== true || translatedFrom !== undefined,
  );
  const references = new Map(given.map((one) => [one, referencesOf(one, given)]));
  const used = new Set([...references.values()].flat().map(keyOf));
  const defined = new Set([...given.map(ownKeyOf), ...reported.map(keyOf)]);
  const custom = [
    ...foreign,
    ...given.flatMap(({ resource, object }) => (resource.isCustom === true ? object : [])),
  ];
  const mentions = Map.groupBy(
    custom
      .filter((one) => !isGatewayObject(one) && !one.apiVersion.startsWith('monitoring.coreos.com/'))
      .flatMap((one) =>
        stringsIn([one.metadata.name, fieldAt(one, 'spec')]).map((name) => ({ ...one.metadata, name })),
      ),
    ({ name }) => name,
  );
  // An operator may create an object that its custom resource names.
  const isMentioned = (name: string, namespace: string | undefined): boolean =>
    namespace !== undefined &&
    mentions.get(name)?.some((one) => (one.namespace ?? namespace) === namespace) === true;
  for (const from of given) {
    const own = references.get(from)!;
    const alsoNamed = new Set(own.map(keyOf));
    // The name of an exported node is replaced, and not removed.
    const removed = placementOf({ ...from, object: from.original ?? from.object }, given)
      .filter(({ paths }) => fieldAt(from.object, ...paths[0]!) === undefined)
      .filter(({ paths }) => paths[0]!.at(-1) !== 'schedulerName' || !given.some(isSchedulerRole))
      .map(({ missing }) => missing);
    if (isComplete && removed.length > 0) yield unplaceable(from, removed.join(', '));
    const assumed = new Set(isComplete ? [] : removed);
    for (const reference of own) {
      if (defined.has(keyOf(reference)) || isMentioned(reference.name, reference.namespace)) continue;
      const candidates = given
        .filter((one) => isAlternative(one, reference) && !isMentioned(nameOf(one), namespaceOf(one)))
        .filter((one) => !alsoNamed.has(ownKeyOf(one)))
        .filter((one) => !used.has(ownKeyOf(one)) || isMisspelling(nameOf(one), reference.name));
      const mistake = mayCreate(reference, given) ? undefined : mistakeIn(reference, candidates, isComplete);
      if (mistake === undefined) assumed.add(`${reference.kind} ${reference.name}`);
      else yield mistake;
    }
    if (assumed.size > 0) yield assumedObjects(from, [...assumed].join(', '));
  }
}

export function assumedObjects(from: Manifest, what: string): Cause {
  return {
    reason: 'assumed-object',
    severity: 'warning',
    ...subjectOf(from),
    cause: `${titleOf(from.object)} refers to ${what}, which the input does not have; the test assumed that the cluster does`,
    remedy: 'check that something else creates each object; with --complete, a missing one is an error',
  };
}

/** A scheduler's name is in its own configuration, so only its permissions show that the input has one. */
function isSchedulerRole({ object }: Manifest): boolean {
  return stringsIn([fieldAt(object, 'rules'), fieldAt(object, 'roleRef')]).some(
    (one) => one === 'pods/binding' || one === 'system:kube-scheduler',
  );
}

function unplaceable(from: Manifest, what: string): Cause {
  return {
    reason: 'unschedulable',
    severity: 'error',
    basis: 'static',
    ...subjectOf(from),
    cause: `${titleOf(from.object)} cannot be scheduled without ${what}, which the input does not have`,
    remedy: 'correct or remove the rule, or add what it names to the input',
    details: { constraint: 'other' },
  };
}

export function referencesOf(from: Manifest, all: readonly Manifest[]): readonly Reference[] {
  const { object, resource } = from;
  const pod = podTemplateOf(from)?.['spec'];
  const namespace = namespaceOf(from);
  const local = (kind: unknown, name: unknown) => ({ kind: textOf(kind), namespace, name: textOf(name) });
  const global = (kind: string, name: unknown) => ({ ...local(kind, name), namespace: undefined });
  const target = mapOf(resource.isCustom !== true && fieldAt(object, 'spec', 'scaleTargetRef'));
  const strategies = Object.values(mapOf(fieldAt(from.translatedFrom, 'spec', 'strategy')));
  const role = mapOf(fieldAt(object, 'roleRef'));
  const isIssued = Object.keys(object.metadata.annotations ?? {}).some((key) =>
    /^cert-manager\.io\/|tls-acme$/.test(key),
  );
  const certificates = object.kind === 'Ingress' && !isIssued ? listOf(fieldAt(object, 'spec', 'tls')) : [];
  const hasVolumes = (name: string): boolean =>
    all.some((one) => one.object.kind === 'PersistentVolume' && storageClassOf(one.object) === name);
  return [
    ...requirementsOf(from, all)
      .filter((one) => !isImplied(one, from, all))
      .map((one) => (one.resource.namespaced ? local : global)(one.resource.kind, one.name)),
    ...listOf(fieldAt(pod, 'imagePullSecrets')).map((one) => local('Secret', fieldAt(one, 'name'))),
    ...certificates.map((one) => local('Secret', fieldAt(one, 'secretName'))),
    ...storageClassesOf(from).flatMap((name) =>
      name === '' || hasVolumes(name) ? [] : global('StorageClass', name),
    ),
    global('PriorityClass', fieldAt(pod, 'priorityClassName')),
    ...backendsOf(object).map((one) => ({ ...one, kind: 'Service' })),
    ...strategies.flatMap((one) => rolloutServices.map((key) => local('Service', fieldAt(one, key)))),
    ...(scalableKinds.has(textOf(target['kind'])) ? [local(target['kind'], target['name'])] : []),
    ...(role['kind'] === 'Role' ? [local('Role', role['name'])] : []),
  ].flatMap((one) => (one.name === '' || builtIn.test(`${one.kind} ${one.name}`) ? [] : { ...one, from }));
}

/** Reports whether a role of the same release lets the application create the object itself. */
export function mayCreate({ from, kind, namespace }: Reference, all: readonly Manifest[]): boolean {
  const allows = (role: Manifest): boolean =>
    roleAllows(role, 'create', `${kind.toLowerCase()}s`) &&
    (namespaceOf(role) ?? namespace) === namespace &&
    isSameRelease(role, from);
  return (kind === 'Secret' || kind === 'ConfigMap') && all.some(allows);
}

/** Reports whether an object could be the one that is meant, given its kind and namespace. */
function isAlternative(other: Manifest, { from, kind, namespace, name }: Reference): boolean {
  const { object } = other;
  if (object.kind !== kind && !(scalableKinds.has(kind) && scalableKinds.has(object.kind))) return false;
  if (namespaceOf(other) === namespace) return nameOf(other) !== 'default';
  const isCopied = Object.keys(object.metadata.annotations ?? {}).some((key) =>
    /reflect|replicat|kubed/.test(key),
  );
  return nameOf(other) === name && isSameRelease(other, from) && !isCopied;
}

function mistakeIn(
  { from, kind, name }: Reference,
  candidates: readonly Manifest[],
  isComplete: boolean,
): Cause | undefined {
  // Configuration with a release's prefix is often another object, but a route or an autoscaler has one target.
  const isNear = kind === 'Service' || scalableKinds.has(kind) ? areVariants : isMisspelling;
  // An object without a namespace may be applied to any.
  const isPlaced = (one: Manifest): boolean =>
    namespaceOf(one) === namespaceOf(from) ||
    [one, from].every(({ object }) => object.metadata.namespace !== undefined);
  const meant = candidates.filter(isPlaced).find((one) => nameOf(one) === name || isNear(name, nameOf(one)));
  const other =
    meant ??
    candidates.find(
      (one) => isSameRelease(one, from) && (kind === 'ServiceAccount' || areSimilar(name, nameOf(one))),
    );
  const label = other && subjectOf(other).objects[0];
  const common = {
    ...subjectOf(from),
    basis: 'static',
    cause: `${titleOf(from.object)} refers to ${kind} ${name}, which the input does not have${label === undefined ? '' : `; ${label} is similar`}`,
    remedy: `${label === undefined ? 'correct the name' : `use ${label}`}, or add ${kind} ${name} to the input`,
  } as const;
  if (meant === undefined && !isComplete)
    return other && { ...common, reason: 'mismatched-reference', severity: 'warning' };
  if (kind === 'Service' && from.translatedFrom?.kind !== 'Rollout')
    return { ...common, reason: 'ingress-backend', severity: 'error', details: { service: name } };
  return {
    ...common,
    reason: scalableKinds.has(kind) ? 'autoscaler' : 'missing-reference',
    severity: 'error',
  };
}

function nameOf({ object }: Manifest): string {
  return object.metadata.name ?? '';
}

function keyOf({ kind, namespace, name }: ObjectName): string {
  return `${kind} ${namespace}/${name}`;
}

function ownKeyOf(manifest: Manifest): string {
  return keyOf({ kind: manifest.object.kind, namespace: namespaceOf(manifest), name: nameOf(manifest) });
}
