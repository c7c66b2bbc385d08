/**
 * This directory renders charts and kustomizations, and follows the objects of Flux and Argo CD that deploy them.
 *
 * 1. The tools get copies of checked files, so they cannot change the repository or run its plugins.
 * 2. Only `helm pull` uses the network.
 * 3. A part that cannot be rendered throws an Error, which `attempt` records as a gap. It is also an error
 *    if the real deployer has the same input and rejects it (`Rejection`).
 * 4. Any other difference from the real deployer is a finding (`reject`), a gap (`gap`, `minorGap`) or `harmless`.
 */

import { existsSync } from 'node:fs';
import { basename, join, relative } from 'node:path';

import { mapOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { parseLocatedManifests } from '../../../../src/api/manifests/manifest.ts';
import { readDocuments } from '../../../../src/api/yaml/document.ts';
import type { YamlPath } from '../../../../src/api/yaml/node.ts';
import { decodeText } from '../../../../src/base/decode-text.ts';
import { nearest } from '../../../../src/base/nearest.ts';
import { forbiddenLink, readConfined } from '../../../../src/host/files/confined-file.ts';
import { isDirectory } from '../../../../src/host/files/manifest-directory.ts';
import type { Release, Unsimulated } from '../../../manifests/manifest.ts';
import { repeatedKey, type ObjectNote } from '../../../manifests/notices.ts';
import {
  hasKind,
  isTemplate,
  whyUnreadable,
  type ObjectName,
  type ReaderFinding,
  type ReleaseReference,
} from '../../../manifests/reader-report.ts';
import { Locator, type Document, type Tool } from '../../../manifests/rendering.ts';
import { ChartStore } from './chart-store.ts';
import { Checkout, entriesBelow } from './checkout.ts';
import { AbsentPath, Rejection, SetupError, Tools } from './tools.ts';

const reasonLengthMax = 1000;
/** Fields of the deployers that are not followed, but do not change the objects of a release that renders. */
const harmlessField =
  /^(?:ignore(?:Missing(?:Components|ValuesFiles))?|managedNamespaceMetadata|forceCommon\w+)$/;

export const toolFiles = {
  helm: ['Chart.yaml'],
  kustomize: ['kustomization.yaml', 'kustomization.yml', 'Kustomization'],
};

/** Returns the tool that renders a directory, its Chart.yaml or kustomization.yaml, or a packaged chart. */
export function toolFor(path: string): Tool | undefined {
  if (!existsSync(path)) return undefined;
  if (path.endsWith('.tgz')) return 'helm';
  return (['helm', 'kustomize'] as const).find((tool) =>
    toolFiles[tool].some((file) => basename(path) === file || existsSync(join(path, file))),
  );
}

/** Lists the manifest files, charts and kustomizations below a directory, and optionally those nested in a kustomization. */
export function partsBelow(directory: string, withNested = false): readonly string[] {
  const isVisible = (path: string): boolean => !basename(path).startsWith('.');
  const below = (enters: (tool: Tool | undefined) => boolean) =>
    entriesBelow(directory, (path) => isVisible(path) && enters(toolFor(path))).filter(isVisible);
  const outer = below((tool) => tool === undefined);
  const nested = withNested ? below((tool) => tool !== 'helm').filter(isDirectory) : [];
  return [...new Set([...outer, ...nested])].filter((path) =>
    isDirectory(path)
      ? (toolFor(path) ?? forbiddenLink(path)) !== undefined
      : /\.(?:ya?ml|json)$/i.test(path),
  );
}

/** Parses a file of settings. As in the tools, the last value of a repeated key wins. */
export function parseMaps(text: string, name: string): readonly JsonMap[] {
  const read = readDocuments(text, 'kubernetes', { onDuplicate: () => undefined });
  if (!read.ok) throw new Rejection(`${name}:${read.error.line}: ${read.error.message}`);
  return read.value.map(({ value }) => mapOf(value));
}

export interface HostOptions {
  readonly pullCharts?: boolean | undefined;
  readonly cache?: string | undefined;
  readonly kubeVersion?: string | undefined;
  /** Reports a rejected chart or kustomization instead of throwing, even if it is the whole input. */
  readonly reportsRejected?: boolean | undefined;
  /** With `reportsRejected`, it extends that to one that drydock cannot render for another reason. */
  readonly since?: string | undefined;
}

/** The state of rendering one input. */
export class Workspace {
  readonly checkout: Checkout;
  readonly tools: Tools;
  readonly charts: ChartStore;
  readonly follows: boolean;
  readonly sources: Record<string, string> = {};
  readonly unsimulated: Unsimulated[] = [];
  readonly findings: ReaderFinding[] = [];
  readonly references: ReleaseReference[] = [];
  readonly defined: ObjectName[] = [];
  readonly notes: ObjectNote[] = [];
  /** The APIs that the definitions so far add to the cluster, as Helm names them. */
  readonly apiVersions = new Set<string>();
  readonly notices = new Set<string>();
  /** The texts that stand for the unknown values of variables. */
  readonly placeholders = new Set<string>();
  /** The real paths of the files, charts and kustomizations that have been rendered. */
  used = new Set<string>();
  /** Returns the name of a real path in messages. */
  readonly shown: (path: string) => string;
  readonly #locator = new Locator(this.sources);
  /** How often an input of the real deployer was unavailable so far. */
  #lacks = 0;
  /** How often the real deployer had a way to supply or skip a file, such as a plugin. */
  #workarounds = 0;

  /** `input` is the real path of what the user calls `name`. */
  constructor(
    input: string,
    name: string,
    options: HostOptions & { readonly charts: string | undefined; readonly follows: boolean },
  ) {
    this.checkout = new Checkout(input, options.follows);
    this.tools = new Tools(options.cache, options.kubeVersion);
    this.charts = new ChartStore(options.charts, options.pullCharts === true);
    this.follows = options.follows;
    this.shown = (path) => join(name, relative(input, path));
  }

  read(directory: string, name: string): Buffer {
    const path = this.checkout.resolve(directory, name);
    this.used.add(path);
    return readConfined(path);
  }

  /** Reads a file that must be parsed. An encrypted one is a gap, and counts as empty. */
  readPlain(directory: string, name: string): Buffer {
    const content = this.read(directory, name);
    const reason = this.follows ? whyUnreadable(content.toString()) : undefined;
    if (reason === undefined) return content;
    this.gap(this.subjectAt('File', this.checkout.resolve(directory, name)), reason, false);
    return Buffer.alloc(0);
  }

  /** Like `readPlain`, for a file that drydock parses itself or passes on as text. */
  readText(directory: string, name: string): string {
    return decodeText(this.shown(this.checkout.resolve(directory, name)), this.readPlain(directory, name));
  }

  /** Returns the objects of a file in a directory. It may have another purpose, unless the Kustomization `flux` reads it. */
  readManifests(path: string, flux?: Release): readonly Document[] {
    const file = this.shown(path);
    return this.attempt(this.subjectAt('File', path), () => {
      const text = this.readText('/', path);
      const parsed = parseLocatedManifests(text, file, (at) => this.notices.add(repeatedKey(at)));
      if (!parsed.ok && hasKind(text))
        throw new (isTemplate(text) && flux === undefined ? Error : Rejection)(parsed.error);
      if (!parsed.ok && flux !== undefined)
        this.reject(
          flux,
          `Flux cannot decode ${file} as manifests`,
          'move the file, or list it in .sourceignore',
        );
      else if (!parsed.ok)
        this.notices.add(`${file}: the file is skipped, because it has no Kubernetes objects`);
      else this.sources[file] = text;
      return parsed.ok ? parsed.value.map(({ object }) => ({ object, file })) : [];
    });
  }

  /** Returns the directory or file that a source names. Without `url`, the source is this repository. */
  sourcePath(subject: Release, url: string | undefined, revision: string, path: string): string {
    if (url !== undefined && !this.isOwn(subject, url, path))
      throw new AbsentPath(
        path || '.',
        `its path ${path || '.'} is in another repository or branch, ${withoutUser(url)}; test it there, or add that URL as a Git remote if it is this one`,
      );
    if (!/^(?:refs\/heads\/)?(?:HEAD|main|master|)$/.test(revision)) {
      if (join('/', path) === '/')
        throw new Error(`it deploys the whole revision ${revision}; check that out and test it`);
      if (!this.checkout.has(path))
        throw new Error(
          `its path ${path} can only be in the revision ${revision}; check that out and test it`,
        );
      const text = `is read from the files as checked out, instead of the revision ${revision}`;
      // A branch may be the one that is checked out.
      if (/\d\.[\dx*]|^[\da-f]{7,40}$/.test(revision))
        this.minorGap(subject, 'revision', `the release ${text}`);
      else this.harmless(subject, text);
    }
    return this.checkout.resolve(this.checkout.rootFor(path), join('.', path));
  }

  isOwn(subject: Release, url: string, path: string): boolean {
    const identity = this.checkout.identify(url, path);
    if (identity === 'assumed')
      this.harmless(subject, `names ${withoutUser(url)}, which is assumed to be this repository`);
    return identity !== 'other';
  }

  locate(document: Document, path: YamlPath): string {
    return this.#locator.locate(document, path);
  }

  subjectOf(document: Document, path: YamlPath = []): Release {
    const { kind, metadata } = document.object;
    const [namespace, name] = [
      String(metadata.namespace ?? 'default'),
      String(metadata.name ?? metadata.generateName),
    ];
    return { kind, namespace, name, location: this.locate(document, path) };
  }

  subjectAt(kind: string, path: string, name = this.shown(path)): Release {
    const own = Object.values(toolFiles)
      .flat()
      .find((file) => existsSync(join(path, file)));
    return { kind, namespace: 'default', name, location: `${this.shown(join(path, own ?? ''))}:1` };
  }

  /** Records an assumption that neither stops the deployer nor hides a workload. */
  harmless({ kind, name, location }: Release, text: string, type: ObjectNote['type'] = 'stand-in'): void {
    this.notes.push({ type, object: `${kind} ${name}`, location, text });
  }

  /** Records that a release is rendered without a value that its deployer has. Without `subject`, a note exists already. */
  lacks(subject?: Release, text = ''): void {
    this.#lacks++;
    if (subject !== undefined) this.harmless(subject, text);
  }

  /** A field that is not among the words of `known` is harmless, misspelled or a gap. */
  checkFields(subject: Release, prefix: string, fields: unknown, known: string): void {
    const words = known.split(/\s+/);
    for (const key of Object.keys(mapOf(fields)).filter((one) => !words.includes(one))) {
      // kustomize ignores the case of a chart's fields.
      const meant = subject.kind === 'Chart' ? undefined : nearest(key, words, key.length < 8 ? 1 : 2);
      if (key.startsWith('ignoreMissing')) this.#workarounds++;
      if (harmlessField.test(key)) this.harmless(subject, `is tested without ${prefix}${key}`, 'adapted');
      else if (meant === undefined)
        this.minorGap(subject, prefix + key, 'drydock does not follow this field');
      else this.reject(subject, `there is no field ${prefix}${key}`, `write ${meant}`, 'invalid-object');
    }
  }

  /** Reports that the real deployer would fail. */
  reject(
    subject: Release,
    message: string,
    remedy: string,
    cause: ReaderFinding['cause'] = 'deploy-failure',
  ): void {
    this.findings.push({ ...subject, cause, message, remedy });
  }

  /** `detail` ends the gap's ID, so that accepting it does not accept the loss of the whole release. */
  minorGap(subject: Release, detail: string, reason: string): void {
    const name = `${subject.name}/${detail}`;
    if (detail !== 'revision') this.#lacks++;
    this.unsimulated.push({ ...subject, name, reason, deploysPods: false, isMinor: true });
  }

  gap(subject: Release, cause: string, deploysPods = true, details: Partial<Unsimulated> = {}): void {
    this.#lacks++;
    if (subject.kind === 'Plugin') this.#workarounds++;
    const line = cause.replaceAll(/\s+/g, ' ');
    // The tools print the root cause last.
    const half = reasonLengthMax / 2;
    const reason = line.length > reasonLengthMax ? `${line.slice(0, half)} … ${line.slice(-half)}` : line;
    this.unsimulated.push({ ...subject, reason, deploysPods, ...details });
  }

  attempt<T>(
    subject: Release,
    render: () => readonly T[],
    isGap?: (error: unknown) => boolean,
  ): readonly T[] {
    const [lacks, workarounds] = [this.#lacks, this.#workarounds];
    try {
      return render();
    } catch (error) {
      if (error instanceof SetupError || !this.follows || isGap?.(error) === false) throw error;
      const { message } = error as Error;
      const isRejected =
        error instanceof Rejection &&
        (lacks === this.#lacks || !error.dependsOnInput) &&
        workarounds === this.#workarounds &&
        ![...this.placeholders].some((one) => message.includes(one));
      this.gap(subject, message, true, {
        ...(isRejected && { isRejected }),
        ...(error instanceof AbsentPath && { absentPath: error.path }),
      });
      return [];
    }
  }
}

export function withoutUser(url: string): string {
  return url.replace(/\/\/[^/]*@/, '//');
}
