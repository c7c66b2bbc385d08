/** Finds the references that a change breaks. reader-findings.ts has those between releases. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { Culprit } from '../../cluster/service-report.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { referencesIn, stringsIn } from '../../manifests/placeholders.ts';
import { deploysPods } from '../../manifests/translations.ts';
import { culpritLabel } from '../findings/finding.ts';
import { mayCreate, referencesOf } from '../input-checks/missing-objects.ts';
import type { StaticEntry } from '../input-checks/reader-findings.ts';
import { nameIn, type Comparison, type Inventory, type Item } from './inventory.ts';

/** The usual fields of custom resources and of Helm values that name an object, with its default kind. */
const kindsByField = new Map(
  Object.entries({
    Secret: 'secretName secretRef secretKeyRef existingSecret certificateRefs',
    ConfigMap: 'configMapRef configMapKeyRef configMap',
    PersistentVolumeClaim: 'claimName existingClaim',
    ServiceAccount: 'serviceAccountName subjects',
    Service: 'services backendRefs',
    StorageClass: 'storageClass storageClassName',
    IngressClass: 'ingressClassName',
    GatewayClass: 'gatewayClassName',
    Gateway: 'parentRefs',
    Middleware: 'middlewares',
    Issuer: 'issuerRef cert-manager.io/issuer',
    ClusterIssuer: 'cert-manager.io/cluster-issuer',
    SecretStore: 'secretStoreRef',
    Role: 'roleRef',
  }).flatMap(([kind, fields]) => fields.split(' ').map((field) => [field, kind] as const)),
);
const builtIn = /^ClusterRole (?:system:|(?:view|edit|admin|cluster-admin)$)|^ServiceAccount .*\/default$/;

/** With `listsAdded`, each outside object that an object starts to need is a warning. */
export function* brokenReferences(
  change: Comparison,
  listsAdded: boolean,
): Iterable<StaticEntry & { readonly target?: Culprit }> {
  const { now, before } = change;
  const [targets, oldTargets] = [targetsIn(now), targetsIn(before)];
  const deleted = new Set(change.deleted.map(culpritLabel));
  const used = new Set([...oldTargets.values()].flat().map(culpritLabel));
  const evidenceOf = (wanted: string, replaced: string | undefined): string | undefined => {
    if (deleted.has(wanted)) return 'the change deletes it';
    return used.has(wanted) ? undefined : replaced && `the old version referred to ${replaced}`;
  };
  for (const [label, own] of targets) {
    const item = now.get(label)!;
    const former = (oldTargets.get(label) ?? []).map(culpritLabel);
    const dropped = former.filter(
      (one) => !builtIn.test(one) && before.has(one) && !own.map(culpritLabel).includes(one),
    );
    for (const target of own) {
      const wanted = culpritLabel(target);
      if (now.has(wanted) || builtIn.test(wanted)) continue;
      const evidence = evidenceOf(
        wanted,
        dropped.find((one) => one.startsWith(`${target.kind} `)),
      );
      const isAdded = listsAdded && !former.includes(wanted);
      if ((evidence === undefined && !isAdded) || mayBeSupplied(target, item, change)) continue;
      yield {
        ...item,
        target,
        cause: evidence === undefined ? 'assumed-object' : 'missing-reference',
        message: `${label} needs ${wanted}, which the input does not have; ${evidence ?? 'this reference is new'}`,
        remedy:
          evidence === undefined
            ? 'check that the cluster has it, or add it to the input'
            : `correct the reference, or add ${wanted} to the input`,
      };
    }
    const known = missingKeys(before.get(label), before);
    for (const key of missingKeys(item, now).filter((one) => !known.includes(one)))
      yield {
        ...item,
        cause: 'missing-reference',
        message: `${label} needs ${key}, which the new version does not have`,
        remedy: 'add the key, or correct the reference',
      };
  }
}

function targetsIn(inventory: Inventory): ReadonlyMap<string, readonly Culprit[]> {
  const all = [...inventory.values()].flatMap(({ manifest }) => manifest ?? []);
  const targetsOf = (item: Item): readonly Culprit[] => {
    const { manifest, object } = item;
    const known = manifest === undefined ? [] : referencesOf({ ...manifest, object }, all);
    // A Certificate names the Secret that it creates, and the fields of pods are known exactly.
    const others =
      manifest?.resource.isCustom !== true && manifest !== undefined && deploysPods(object)
        ? []
        : namedIn(object, namespaceFor(item));
    return [
      ...known.map(({ namespace, kind, name }) => nameIn(namespace, kind, name)),
      ...others.filter(({ kind }) => kind !== 'Secret' || !/^(?:Ingress|Certificate)$/.test(item.kind)),
    ];
  };
  return new Map(
    [...inventory]
      .filter(([, item]) => item.isRendered !== true)
      .map(([label, item]) => [label, targetsOf(item)]),
  );
}

function namespaceFor({ object, namespace }: Item): string | undefined {
  const { targetNamespace, destination } = mapOf(fieldAt(object, 'spec'));
  return textOf(targetNamespace ?? fieldAt(destination, 'namespace')) || namespace;
}

function namedIn(value: unknown, namespace: string | undefined, field = ''): readonly Culprit[] {
  if (Array.isArray(value)) return value.flatMap((one) => namedIn(one, namespace, field));
  const fields = mapOf(value);
  if (fields['optional'] === true || fields['enabled'] === false) return [];
  const [kind, name] = [kindsByField.get(field), textOf(fields['name'] ?? value)];
  if (kind !== undefined && /^[\w.:-]+$/.test(name))
    return [nameIn(textOf(fields['namespace']) || namespace, textOf(fields['kind']) || kind, name)];
  return Object.entries(fields).flatMap(([key, item]) => namedIn(item, namespace, key));
}

/** Reports whether an operator, a chart that is not rendered or the application itself may now create an object. */
function mayBeSupplied({ kind, namespace, name }: Culprit, user: Item, { now, before }: Comparison): boolean {
  const all = [...now.values()].flatMap(({ manifest }) => manifest ?? []);
  const label = culpritLabel(nameIn(namespace, kind, name));
  if (user.manifest && !before.has(label) && mayCreate({ from: user.manifest, kind, namespace, name }, all))
    return true;
  return [...now].some(([key, one]) => {
    const { object, manifest } = one;
    if (one.kind === kind && one.name === name) return isCopied(manifest?.translatedFrom ?? object.metadata);
    const isOpaque = manifest === undefined ? one.isRendered !== true : manifest.resource.isCustom === true;
    if (!isOpaque || one === user || (before.has(key) && before.has(label))) return false;
    if (namespace !== undefined && (namespaceFor(one) ?? namespace) !== namespace) return false;
    if (deploysPods(object)) return name.startsWith(one.name);
    const isTranslated = all.some(({ translatedFrom }) => translatedFrom === object);
    return /^(?:Secret|ConfigMap)$/.test(kind) && !isTranslated && stringsIn(object).includes(name);
  });
}

/** The annotations of the controllers that copy objects between namespaces can be in a nested template. */
function isCopied(value: unknown): boolean {
  return Object.entries(mapOf(value)).some(
    ([key, one]) => /reflect|replicat|kubed/.test(key) || isCopied(one),
  );
}

function missingKeys(item: Item | undefined, inventory: Inventory): readonly string[] {
  if (item === undefined || !deploysPods(item.object)) return [];
  return referencesIn(item.object).flatMap(({ resource, name, keys }) => {
    const label = culpritLabel(nameIn(namespaceFor(item), resource.kind, name));
    const present = keysOf(inventory.get(label)) ?? keys;
    return keys.filter((key) => !present.includes(key)).map((key) => `the key ${key} of ${label}`);
  });
}

/** Returns undefined if the manifests do not list all keys of a Secret or a ConfigMap. */
function keysOf(item: Item | undefined): readonly string[] | undefined {
  const { kind, data, stringData, binaryData, spec } = mapOf(item?.manifest?.translatedFrom ?? item?.object);
  const { encryptedData, template, target, data: entries, dataFrom } = mapOf(spec);
  const { data: templated, templateFrom, mergePolicy } = mapOf(template ?? fieldAt(target, 'template'));
  if (templateFrom !== undefined || fieldAt(target, 'creationPolicy') === 'Merge') return undefined;
  const keys = [data, stringData, binaryData, encryptedData, templated].flatMap((one) =>
    Object.keys(mapOf(one)),
  );
  // By default, the template of an ExternalSecret replaces the fetched keys.
  if (kind === 'ExternalSecret' && (keys.length === 0 || mergePolicy === 'Merge')) {
    if (listOf(dataFrom).length > 0) return undefined;
    keys.push(...listOf(entries).map((one) => textOf(fieldAt(one, 'secretKey') ?? fieldAt(one, 'name'))));
  }
  return keys.length === 0 ? undefined : keys;
}
