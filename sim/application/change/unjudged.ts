/** Lists the changes whose effect no run shows. Each is a gap. */

import { equalJson } from '../../../src/api/formats/json.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { isGatewayObject } from '../../manifests/gateway-api.ts';
import { releaseKeyOf, type Unsimulated } from '../../manifests/manifest.ts';
import { testGap, type Untested } from '../findings/coverage.ts';
import { culpritLabel, findingId } from '../findings/finding.ts';
import {
  differencesOf,
  nameIn,
  type Comparison,
  type History,
  type Item,
  type LoadedVersion,
} from './inventory.ts';
import { hasOnlyInertChanges } from './inert-metadata.ts';

export const routeKinds = /^(?:Ingress|Gateway|VirtualService|HTTPProxy)$|Route(?:TCP|UDP)?$/;
const policyKinds = /NetworkPolicy$|^(?:AuthorizationPolicy|PeerAuthentication|SecurityPolicy)$/;
const filesShownMax = 5;

export function isUnderstood({ manifest, object, isRendered }: Item): boolean {
  // The models of containers send no requests to the API server.
  if (manifest?.resource.group === 'rbac.authorization.k8s.io') return false;
  return manifest === undefined
    ? isRendered === true
    : manifest.resource.isCustom !== true || isGatewayObject(object);
}

/** Returns the changed objects that a part takes its values or its source from. */
export function changedInputs(
  part: Unsimulated,
  change: Comparison,
  { report }: LoadedVersion,
): readonly string[] {
  return report.references
    .filter(
      ({ from, kind }) =>
        releaseKeyOf(from) === releaseKeyOf(part) && kind !== from.kind && kind !== 'Namespace',
    )
    .map(({ namespace = part.namespace, kind, name }) => culpritLabel(nameIn(namespace, kind, name)))
    .filter((label) => differencesOf(label, change).length > 0);
}

/** Returns a gap for each part that neither version can render, and whose input differs. */
export function changedParts(
  change: Comparison,
  [current, old]: readonly [LoadedVersion, LoadedVersion],
  { changedFiles }: History,
): readonly Untested[] {
  return current.unsimulated.flatMap((part) => {
    const before = old.unsimulated.filter((one) => releaseKeyOf(one) === releaseKeyOf(part));
    const files = [...(changedFiles.get(part)?.keys() ?? [])];
    const more = files.splice(filesShownMax).length;
    const names = [...files, ...changedInputs(part, change, current)].join(', ');
    const isSame =
      before.some(({ reason }) => reason === part.reason) &&
      differencesOf(culpritLabel(part), change).length === 0;
    if (before.length === 0 || (names === '' && isSame)) return [];
    const label = /^(?:File|Directory|Chart|Resource)$/.test(part.kind)
      ? `${part.kind} ${part.name}`
      : culpritLabel(part);
    return testGap('change', {
      id: findingId('untested', part),
      ...((files.length === 0 || part.isMinor === true) && { isMinor: true as const }),
      subject: `The change modifies ${label} (${names || part.location}${more > 0 ? ` and ${more} more` : ''}), which is not simulated`,
      cause: part.reason,
    });
  });
}

/** A gap is major if the object can cut off traffic that the old version served. */
export function changedObjects(change: Comparison): readonly Untested[] {
  const { now, before, deleted } = change;
  const namespaces = new Set([undefined, ...[...before.values()].map(({ namespace }) => namespace)]);
  return [...now.values(), ...deleted].flatMap((item) => {
    const label = culpritLabel(item);
    const [current, old] = [now.get(label), before.get(label)];
    if (isUnderstood(item) || hasOnlyInertChanges(item, change)) return [];
    const verb = old === undefined ? 'adds' : current === undefined ? 'deletes' : 'modifies';
    const remains =
      current !== undefined || [...now.values()].some((one) => one.namespace === item.namespace);
    const isMajor =
      !equalJson(rulesOf(current), rulesOf(old)) &&
      (policyKinds.test(item.kind)
        ? remains && namespaces.has(item.namespace)
        : routeKinds.test(item.kind) && verb === 'modifies');
    return testGap('change', {
      id: findingId('untested', item),
      ...(!isMajor && { isMinor: true as const }),
      subject: `The change ${verb} ${label}${item.location && ` (${item.location})`}, whose effect is not simulated`,
      remedy: 'review it, or try it on a test cluster',
    });
  });
}

function rulesOf(item: Item | undefined): unknown {
  return fieldAt(item?.object, 'spec') ?? fieldAt(item?.object, 'specs');
}
