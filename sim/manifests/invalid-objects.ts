/** Decides whether the user's cluster would also reject an object that fails validation here. */

import type { ManifestError } from '../../src/api/manifests/manifest.ts';
import { isExported } from './cluster-export.ts';
import { fieldAt } from './fields.ts';
import type { Manifest } from './manifest.ts';
import { isOptionalKind } from './newer-api.ts';

/** Text that is replaced before it is applied: a variable or its placeholder, or a secret of SOPS or Vault. */
const unresolved = /\$\{|placeholder|ENC\[|<path:/;

export function mayBeAccepted(object: Manifest['object'], { path, message }: ManifestError): boolean {
  const annotationAt = (key: string) => String(fieldAt(object, 'metadata', 'annotations', key));
  // Such an object may have only some fields of one that the cluster already has.
  const isPartial =
    /merge/i.test(annotationAt('kustomize.toolkit.fluxcd.io/ssa')) ||
    annotationAt('argocd.argoproj.io/sync-options').includes('Validate=false');
  return (
    isExported(object) ||
    isOptionalKind(object) ||
    isPartial ||
    'sops' in object ||
    path[1] === 'ownerReferences' ||
    /is defined twice|no CustomResourceDefinition defines/.test(message) ||
    unresolved.test(message.slice(message.indexOf(': ')))
  );
}
