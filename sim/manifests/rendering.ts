/** The output of Helm and kustomize, in which each object can be traced back to the file that the user wrote. */

import { equalJson, listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { parseLocatedManifests, type LocatedObject } from '../../src/api/manifests/manifest.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { readDocument } from '../../src/api/yaml/document.ts';
import { lineOf, type YamlPath } from '../../src/api/yaml/node.ts';
import { fieldAt } from './fields.ts';
import type { Manifest, Unsimulated } from './manifest.ts';
import type { ObjectNote } from './notices.ts';
import type { ReaderReport } from './reader-report.ts';
import { templateLocation, type Sources } from './template-location.ts';

export type Tool = NonNullable<Manifest['renderedBy']>;
type Origin = Pick<Manifest, 'object' | 'renderedBy' | 'release' | 'randomKeys'>;

export interface Document extends Origin {
  readonly file: string;
  /** The files of the patches that may have changed the object, the last one first. */
  readonly patches?: readonly string[];
  /** The file and line of all fields, if the user cannot edit `file`. */
  readonly location?: string;
}

/** It is plain data, for worker threads and the viewer. Its paths are relative to the scenario. */
export interface Rendering extends ReaderReport {
  readonly documents: readonly Document[];
  /** The text of each file that could be read, and of a chart's helpers and schema. */
  readonly sources: Sources;
  /** Each starts with a path. */
  readonly notices: readonly string[];
  readonly notes: readonly ObjectNote[];
  readonly unsimulated: readonly Unsimulated[];
  /** Whether objects of Flux or Argo CD were followed. An invalid object then does not reject the others. */
  readonly isRepository: boolean;
}

export interface SourceObject extends LocatedObject, Origin {
  readonly isInRepository?: boolean;
}

/** `shown` returns the name of a file in messages. */
export function renderedObjects(
  { documents, sources, isRepository }: Rendering,
  shown: (file: string) => string,
): readonly SourceObject[] {
  const locator = new Locator(sources);
  return documents.map((document) => {
    const { file: _file, patches: _patches, location: _location, ...origin } = document;
    return {
      ...origin,
      isInRepository: isRepository,
      locate: (path) => shown(locator.locate(document, path)),
    };
  });
}

/** Adds labels and annotations, and the namespace if the object has none. */
export function withMetadata(document: Document, added: JsonMap): Document {
  const metadata = { ...mapOf(document.object.metadata) };
  if (added['namespace'] !== undefined) metadata['namespace'] ||= added['namespace'];
  for (const key of ['labels', 'annotations'])
    if (added[key] !== undefined) metadata[key] = { ...mapOf(metadata[key]), ...mapOf(added[key]) };
  return { ...document, object: { ...document.object, metadata } as NewObject<ApiObject> };
}

export class Locator {
  readonly #sources: Sources;
  readonly #parsed = new Map<string, readonly LocatedObject[]>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Returns the file and line of a field: in the patch that sets it, or else in the resource or template. */
  locate({ object, file, patches = [], location, renderedBy }: Document, path: YamlPath): string {
    const value = path.length === 0 ? undefined : fieldAt(object, ...path);
    for (const name of value === undefined ? [] : patches) {
      const patch = this.#find(name, object);
      if (patch !== undefined && equalJson(fieldAt(patch.object, ...path), value)) return patch.locate(path);
      const line = operationLine(this.#sources[name] ?? '', object, path);
      if (line !== undefined) return `${name}:${line}`;
    }
    if (location !== undefined) return location;
    const resource = renderedBy === 'helm' ? undefined : this.#find(file, object);
    return resource?.locate(path) ?? templateLocation(this.#sources, file, object.kind, path);
  }

  /** A kustomization can add a prefix and a suffix to a name, so the longest name within it is the best match. */
  #find(file: string, { kind, metadata }: NewObject<ApiObject>): LocatedObject | undefined {
    if (!this.#parsed.has(file)) {
      const parsed = parseLocatedManifests(this.#sources[file] ?? '', file, () => undefined);
      this.#parsed.set(file, parsed.ok ? parsed.value : []);
    }
    const rankOf = (one: LocatedObject): number =>
      2 * nameOf(one).length + Number(one.object.metadata.namespace === metadata.namespace);
    return this.#parsed
      .get(file)!
      .filter(
        (one) =>
          one.object.kind === kind && String(metadata.name ?? metadata.generateName).includes(nameOf(one)),
      )
      .toSorted((a, b) => rankOf(b) - rankOf(a))[0];
  }
}

/** Returns the line of the last JSON patch operation in a kustomization that sets a field of the object. */
function operationLine(
  text: string,
  { kind, metadata }: NewObject<ApiObject>,
  path: YamlPath,
): number | undefined {
  const file = readDocument(text, 'core');
  if (!file.ok) return undefined;
  const lines = listOf(fieldAt(file.value.value, 'patches')).flatMap((entry, i) => {
    const { kind: targetKind = kind, name } = mapOf(fieldAt(entry, 'target'));
    const patch = textOf(fieldAt(entry, 'patch'));
    const operations = readDocument(patch, 'core');
    if (targetKind !== kind || name !== metadata.name || !operations.ok) return [];
    const { root, value } = operations.value;
    const index = listOf(value).findLastIndex((one) => fieldAt(one, 'path') === `/${path.join('/')}`);
    // The text of a block scalar starts on the line after its key.
    const offset = patch.includes('\n') ? lineOf(root, [index], 'path') : 0;
    return index < 0 ? [] : lineOf(file.value.root, ['patches', i], 'patch') + offset;
  });
  return lines.at(-1);
}

function nameOf({ object }: LocatedObject): string {
  return object.metadata.name ?? object.metadata.generateName ?? '';
}
