/** Decides whether the user's cluster would also reject an object that fails validation here. */

import type { ManifestError } from '../../src/api/manifests/manifest.ts';
import { isExported } from './cluster-export.ts';
import { fieldAt } from './fields.ts';
import { isOptionalKind } from './newer-api.ts';
import type { ObjectNote } from './notices.ts';
import type { SourceObject } from './rendering.ts';

/** Text that is replaced before it is applied: a variable, or a secret of SOPS or Vault. */
const unresolved = /\$\{|ENC\[|<path:/;

export function mayBeAccepted(
  { object, release }: SourceObject,
  { path, message }: ManifestError,
  notes: readonly ObjectNote[],
): boolean {
  if (isExported(object) || isOptionalKind(object) || 'sops' in object) return true;
  const quoted = message.match(/"[^"]*"?/g)?.join() ?? '';
  const isOfValue = !/unknown field|write apiVersion/.test(message);
  // The Flux reader notes each value that it lacks, and derives a placeholder from the name of a variable.
  const lacksValue = notes.some(({ object: title, text }) => {
    const name = /placeholder for \$\{(\w+)/.exec(text)?.[1]?.toLowerCase().replaceAll('_', '-');
    return name === undefined
      ? title === `HelmRelease ${release?.name}` && text.includes('not in the input')
      : quoted.includes(name) || /192\.0\.2\.|Etc\/UTC/.test(quoted);
  });
  const annotationAt = (key: string) => String(fieldAt(object, 'metadata', 'annotations', key));
  // Such an object may have only some fields of one that the cluster already has.
  const isPartial =
    /merge/i.test(annotationAt('kustomize.toolkit.fluxcd.io/ssa')) ||
    annotationAt('argocd.argoproj.io/sync-options').includes('Validate=false');
  return (
    isPartial ||
    (isOfValue && lacksValue) ||
    path[1] === 'ownerReferences' ||
    /is defined twice|no CustomResourceDefinition defines/.test(message) ||
    unresolved.test(quoted)
  );
}
