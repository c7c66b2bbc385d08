/** What reading an input shows without a run. The parts that could not be read are `Unsimulated` instead. */

import type { Manifest, Release } from './manifest.ts';

/** The real deployment would fail at this object, release or file. */
export interface ReaderFinding extends Release {
  readonly cause: 'deploy-failure' | 'invalid-object';
  readonly message: string;
  readonly remedy: string;
  /** Set if only a later version of Kubernetes than the user's would fail. */
  readonly severity?: 'warning';
}

export interface ObjectName {
  readonly kind: string;
  /** Undefined if the object is cluster-scoped, or may be applied to any namespace. */
  readonly namespace?: string | undefined;
  readonly name: string;
  /** Both are set for a followed object of Flux or Argo CD, which is not among the rendered ones. */
  readonly object?: Manifest['object'];
  readonly location?: string;
}

/** An object without which Flux or Argo CD cannot deploy a release. It may exist outside the input. */
export interface ReleaseReference extends ObjectName {
  readonly from: Release;
}

export interface ReaderReport {
  readonly findings: readonly ReaderFinding[];
  readonly references: readonly ReleaseReference[];
  /** The objects that references can resolve to, including those that are not applied. */
  readonly defined: readonly ObjectName[];
}

/** Replaces the versions and commits in the path of a URL, and drops its query, so that the ID of its gap is stable. */
export function withoutVersion(url: string): string {
  const version =
    /(?<!\/\/)(?<=[-_/])(?:v?\d+(?:\.\d+)+(?:-(?:alpha|beta|rc)\.?\d+)?|[\da-f]{7,40}(?=\/)|v\d+(?=\/))/g;
  return url.replace(/\?.*/, '').replaceAll(version, '*');
}

/** Reports whether a text that cannot be parsed is meant to be a manifest. */
export function hasKind(text: string): boolean {
  return /^(?:kind|\s*"kind"):/m.test(text);
}

/** Reports whether a text is the input of Helm. */
export function isTemplate(text: string): boolean {
  return /\{\{-? *(\.Values|include|if)\b/.test(text);
}

/** Returns the reason of a gap if the repository has only the ciphertext of a file, or a pointer to it. */
export function whyUnreadable(text: string): string | undefined {
  if (text.startsWith('version https://git-lfs.')) return 'it is a pointer of Git LFS; run `git lfs pull`';
  return /^(?:.GITCRYPT|\$ANSIBLE_VAULT|U2FsdGVk|age-encryption\.org|-----BEGIN (?:AGE|PGP MESSAGE))/.test(
    text,
  )
    ? 'it is encrypted; decrypt it first if it has workloads or their settings'
    : undefined;
}
