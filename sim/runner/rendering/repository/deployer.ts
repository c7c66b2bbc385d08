import type { JsonMap } from '../../../../src/api/formats/json.ts';
import type { Release } from '../../../manifests/manifest.ts';
import type { Document } from '../../../manifests/rendering.ts';
import type { Workspace } from './workspace.ts';

/** An object of Flux or Argo CD that deploys others. */
export interface Deployer {
  readonly workspace: Workspace;
  readonly document: Document;
  readonly subject: Release;
  readonly spec: JsonMap;
  /** Returns the objects of a kind that have been rendered so far. */
  readonly objectsOf: (kind: string) => readonly Document[];
}

export interface Deployed {
  readonly documents: readonly Document[];
  /** Applies to the objects that have none. */
  readonly namespace?: string;
  /** The file and line of the values. */
  readonly location: string;
}
