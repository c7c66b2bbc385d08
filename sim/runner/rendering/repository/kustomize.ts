/** Builds a copy of a kustomization, in which charts are already rendered, and remote files and plugins are gaps. */

import { existsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';

import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { parseLocatedManifests } from '../../../../src/api/manifests/manifest.ts';
import { parseYaml, readDocuments } from '../../../../src/api/yaml/document.ts';
import { decodeText } from '../../../../src/base/decode-text.ts';
import { isDirectory } from '../../../../src/host/files/manifest-directory.ts';
import { fieldAt, withoutFields } from '../../../manifests/fields.ts';
import type { Release } from '../../../manifests/manifest.ts';
import { withoutVersion } from '../../../manifests/reader-report.ts';
import type { Document } from '../../../manifests/rendering.ts';
import { remoteChart, renderChart } from './chart.ts';
import { isWithin } from './checkout.ts';
import { isIgnored } from './path-patterns.ts';
import { documentsOf, Rejection, run, type Files } from './tools.ts';
import { parseMaps, partsBelow, toolFiles, toolFor, withoutUser, type Workspace } from './workspace.ts';

const originAnnotation = 'config.kubernetes.io/origin';
const nestingMax = 5;
/** The fields of a kustomization or a built-in plugin through which kustomize reads files. It ignores their case. */
const resourceFields = /^(?:resources|bases|components)$/iu;
const pluginFields = /^(?:generators|transformers|validators)$/iu;
const fileFields = /^(?:paths?|files|envs?|crds|configurations|patchesStrategicMerge|targetFilePath)$/iu;
const parentFields = /^(?:patches|patchesJson6902|replacements|openapi|(?:configMap|secret)Generator)$/iu;
const inlineText = /\n|^\{/;
const remoteName = /^(?:[\w:+]+:\/\/|\w+@|github\.com[/:])/;

interface BuildOptions {
  /** Fields for the kustomization. Lists and maps are merged, and other values replace its own. */
  readonly edits?: JsonMap;
  /** Changes the text of each object that has a `$`. */
  readonly substitute?: ((text: string) => string) | undefined;
  /** The Flux Kustomization that builds the directory, and the field `ignore` of its source. */
  readonly flux?: { readonly subject: Release; readonly ignore: string };
  /** Lets patches match nothing, because their objects may be in a gap. */
  readonly hasGaps?: boolean;
}

export function kustomizationIn(directory: string): string | undefined {
  return toolFiles.kustomize.map((name) => join(directory, name)).find((file) => existsSync(file));
}

/** A directory without a kustomization gets one that lists its contents, as in Flux. */
export function kustomize(
  workspace: Workspace,
  directory: string,
  options: BuildOptions = {},
): readonly Document[] {
  const gapCount = workspace.unsimulated.length;
  try {
    return new Build(workspace, directory).run(options);
  } catch (error) {
    const hasGaps = workspace.unsimulated.slice(gapCount).some(({ isMinor }) => isMinor !== true);
    if (!hasGaps || !/no matches for|no resource matches/.test(String(error))) throw error;
    const subject = workspace.subjectAt('Patch', directory);
    workspace.gap(
      subject,
      'it matches no object that could be rendered; check that it is for one of a gap',
      false,
    );
    return new Build(workspace, directory).run({ ...options, hasGaps });
  }
}

export function postRender(
  workspace: Workspace,
  documents: readonly Document[],
  edits: JsonMap,
): readonly Document[] {
  return new Build(workspace, workspace.checkout.boundary ?? process.cwd()).run({ edits }, documents);
}

/** kustomize expands aliases without a limit. It reports other errors itself. */
function checkAliases(name: string, text: string): void {
  if (!/&[\w-]/.test(text)) return;
  const read = readDocuments(text, 'kubernetes', { onDuplicate: () => undefined });
  if (!read.ok && read.error.code === 'EXCESSIVE_ALIASING')
    throw new Error(`${name}:${read.error.line}: ${read.error.message}`);
}

class Build {
  readonly #workspace: Workspace;
  readonly #top: string;
  readonly #nesting: number;
  /** The keys of these three are real paths. */
  readonly #files: Files = new Map();
  readonly #rendered = new Map<string, Document>();
  readonly #directories = new Set<string>();
  readonly #patches: string[] = [];
  #options: BuildOptions = {};

  constructor(workspace: Workspace, top: string, nesting = 0) {
    if (nesting > nestingMax) throw new Error('its generators or transformers include each other');
    this.#workspace = workspace;
    this.#top = top;
    this.#nesting = nesting;
  }

  /** `given` replaces the contents of the directory. */
  run(options: BuildOptions, given?: readonly Document[]): readonly Document[] {
    this.#options = options;
    const { edits = {}, substitute } = options;
    const { shown, sources } = this.#workspace;
    this.#addDirectory(this.#top, edits, given);
    return documentsOf(this.#build()).flatMap((text) => {
      const substituted = substitute !== undefined && text.includes('$') ? substitute(text) : text;
      const parsed = parseLocatedManifests(substituted, `${shown(this.#top)} (as rendered)`);
      if (!parsed.ok) throw new Rejection(parsed.error, true);
      return parsed.value.map(({ object: annotated }): Document => {
        const { [originAnnotation]: origin, ...others } = annotated.metadata.annotations ?? {};
        const field = Object.keys(others).length === 0 ? [] : [originAnnotation];
        const object = withoutFields(annotated, [['metadata', 'annotations', ...field]]);
        const { path: resource, configuredIn } = mapOf(parseYaml(textOf(origin)));
        const named = resolve(this.#top, textOf(resource ?? configuredIn));
        const isSource = this.#rendered.has(named) || (this.#files.has(named) && existsSync(named));
        const path = isSource ? named : (kustomizationIn(this.#top) ?? this.#top);
        const rendered = this.#rendered.get(path) ?? given?.find((one) => one.object.kind === object.kind);
        if (rendered === undefined) sources[shown(path)] ??= String(this.#files.get(path) ?? '');
        return { file: shown(path), renderedBy: 'kustomize', ...rendered, object, patches: this.#patches };
      });
    });
  }

  #build(): string {
    const {
      tools,
      checkout: { boundary = '/' },
    } = this.#workspace;
    const base = [...this.#files.keys()].every((path) => isWithin(boundary, path)) ? boundary : '/';
    const files: Files = new Map([...this.#files].map(([path, content]) => [relative(base, path), content]));
    for (const [name, content] of files) checkAliases(name, String(content));
    const main = relative(base, kustomizationIn(this.#top) ?? join(this.#top, 'kustomization.yaml'));
    const build = (input: Files, flags: readonly string[]): string =>
      tools.render('kubectl', input, [main, flags], (copy) =>
        run('kubectl', ['kustomize', ...flags, join(copy, dirname(main))], {
          needsNetwork: !this.#workspace.follows,
        }),
      );
    const own = mapOf(JSON.parse(String(files.get(main))));
    const buildMetadata = [...listOf(own['buildMetadata']), 'originAnnotations'];
    // Flux allows any file of the repository.
    const flags = base === '/' ? [] : ['--load-restrictor=LoadRestrictionsNone'];
    try {
      return build(new Map(files).set(main, JSON.stringify({ ...own, buildMetadata })), flags);
    } catch (error) {
      // An old kubectl cannot record origins, and an older one also lacks the flag.
      const { message } = error as Error;
      if (!/buildMetadata|unknown flag/.test(message)) throw error;
      return build(files, message.includes('unknown flag') ? [] : flags);
    }
  }

  #addDirectory(directory: string, edits: JsonMap = {}, given?: readonly Document[]): void {
    if (this.#directories.has(directory)) return;
    this.#directories.add(directory);
    const file = kustomizationIn(directory) ?? join(directory, 'kustomization.yaml');
    const { helmCharts, helmGlobals, ...own }: Record<string, unknown> =
      given === undefined ? this.#readKustomization(file) : {};
    for (const [key, value] of Object.entries(edits)) {
      if (Array.isArray(value)) own[key] = [...listOf(own[key]), ...listOf(value)];
      else own[key] = isMap(value) ? { ...mapOf(own[key]), ...value } : value || own[key];
    }
    // An image of the edits replaces that of the same name, which could otherwise rename it first.
    if (listOf(edits['images']).length > 0)
      own['images'] = [...new Map(listOf(own['images']).map((one) => [fieldAt(one, 'name'), one])).values()];
    const copied = this.#withCopies(own, directory);
    const copy = this.#options.hasGaps === true ? this.#withTargets(copied, directory) : copied;
    if (own['patches'] !== undefined) this.#patches.unshift(this.#workspace.shown(file));
    const home = textOf(fieldAt(helmGlobals, 'chartHome') ?? 'charts');
    const documents =
      given ??
      listOf(helmCharts).flatMap((chart) =>
        this.#inflate({ namespace: own['namespace'], ...mapOf(chart) }, file, home),
      );
    const rendered = documents.map((document) => {
      const name = this.#addText(JSON.stringify(document.object), directory);
      this.#rendered.set(join(directory, name), document);
      return name;
    });
    this.#files.set(
      file,
      JSON.stringify({ ...copy, resources: [...listOf(copy['resources']), ...rendered] }),
    );
  }

  /** Gives each patch a target, with which kustomize does not require a match. */
  #withTargets({ patchesStrategicMerge, patches, ...others }: JsonMap, directory: string): JsonMap {
    const all = [...listOf(patchesStrategicMerge).map((path) => ({ path })), ...listOf(patches)].map(mapOf);
    const targeted = all.flatMap((entry) => {
      if (entry['target'] !== undefined) return entry;
      const text = String(entry['patch'] ?? this.#files.get(resolve(directory, textOf(entry['path']))));
      return parseMaps(text, 'patch').map((patch) => {
        const { name, namespace } = mapOf(patch['metadata']);
        return { patch: JSON.stringify(patch), target: { kind: patch['kind'], name, namespace } };
      });
    });
    return { ...others, patches: targeted };
  }

  #isIgnored(file: string): boolean {
    return this.#options.flux !== undefined && isIgnored(this.#workspace, this.#options.flux.ignore, file);
  }

  #rejectIgnored(path: string): void {
    if (!this.#isIgnored(path)) return;
    const message = `its source excludes ${this.#workspace.shown(path)}`;
    this.#workspace.reject(this.#options.flux!.subject, message, 'correct .sourceignore or spec.ignore');
  }

  #readKustomization(file: string): JsonMap {
    const workspace = this.#workspace;
    const directory = dirname(file);
    workspace.used.add(directory);
    if (existsSync(file)) {
      const shown = workspace.shown(file);
      const text = (workspace.sources[shown] = decodeText(shown, workspace.read('/', file)));
      return parseMaps(text, shown)[0] ?? {};
    }
    if (directory !== this.#top)
      throw workspace.checkout.missing(file, `${workspace.shown(directory)} has no kustomization.yaml`);
    const resources = partsBelow(directory).filter((path) => {
      const main = isDirectory(path) ? (kustomizationIn(path) ?? join(path, 'Chart.yaml')) : path;
      const isExcluded = this.#isIgnored(main);
      if (isExcluded) workspace.used.add(path);
      if (isExcluded || main.endsWith('.json')) return false;
      return (
        kustomizationIn(path) !== undefined ||
        workspace.readManifests(main, this.#options.flux?.subject).length > 0
      );
    });
    if (resources.length === 0) this.#rejectIgnored(directory);
    return { resources };
  }

  /** Copies the files that `fields` name, and returns the fields with the names of the copies. */
  #withCopies(fields: JsonMap, directory: string): JsonMap {
    const convert = (key: string, item: unknown): readonly unknown[] => {
      if (isMap(item)) return [parentFields.test(key) ? this.#withCopies(item, directory) : item];
      if (typeof item !== 'string' || item === '') return [item];
      if (pluginFields.test(key)) return this.#builtinPlugins(item, directory);
      if (resourceFields.test(key)) return this.#addResource(item, directory);
      if (!fileFields.test(key)) return [item];
      // kustomize would try an invalid inline patch as a path.
      if (inlineText.test(item)) return [this.#addText(item, directory)];
      if (!/^files$/iu.test(key))
        return [this.#addFile(item, directory, key.startsWith('pat') ? 'patch' : 'parsed')];
      const [name = '', dataKey = basename(name)] = item.split('=').toReversed();
      return [`${dataKey}=${this.#addFile(name, directory, 'data')}`];
    };
    // The patches of a base apply first, so resources are visited first.
    const entries = Object.entries(fields).toSorted(
      ([a], [b]) => Number(resourceFields.test(b)) - Number(resourceFields.test(a)),
    );
    return Object.fromEntries(
      entries.map(([key, value]) => [
        key,
        Array.isArray(value) ? value.flatMap((item) => convert(key, item)) : convert(key, value)[0],
      ]),
    );
  }

  #addResource(name: string, directory: string): readonly string[] {
    const workspace = this.#workspace;
    if (remoteName.test(name)) {
      if (!workspace.follows) return [name];
      workspace.gap(
        workspace.subjectAt('Resource', directory, withoutVersion(name)),
        `it is remote; copy ${withoutUser(name)} into the repository, or accept the gap for all its versions`,
        !/\bcrds?\b/.test(name),
      );
      return [];
    }
    const path = workspace.checkout.resolve(directory, name);
    if (!isDirectory(path)) return [this.#addFile(name, directory, 'parsed')];
    this.#addDirectory(path);
    return [`./${relative(directory, path)}`];
  }

  #addText(text: string, directory: string): string {
    const name = `.text-${this.#files.size}.yaml`;
    this.#files.set(join(directory, name), text);
    return name;
  }

  #addFile(name: string, directory: string, use: 'patch' | 'parsed' | 'data'): string {
    const { checkout, sources, shown, follows } = this.#workspace;
    if (remoteName.test(name) && !follows) return name;
    if (remoteName.test(name)) throw new Error(`${name} is remote; copy it into the repository`);
    const path = checkout.resolve(directory, name);
    const content = this.#workspace[use === 'data' ? 'read' : 'readPlain'](directory, name);
    this.#rejectIgnored(path);
    // The checked copy of a kustomization must stay.
    this.#files.getOrInsert(path, content);
    if (use === 'patch') {
      sources[shown(path)] = content.toString();
      this.#patches.unshift(shown(path));
    }
    return `./${relative(directory, path)}`;
  }

  /** `entry` is a file, a kustomization or the text of a configuration. The result names checked copies. */
  #builtinPlugins(entry: string, directory: string): readonly string[] {
    const workspace = this.#workspace;
    const path = inlineText.test(entry) ? undefined : workspace.checkout.resolve(directory, entry);
    const plugins =
      path !== undefined && isDirectory(path)
        ? new Build(workspace, path, this.#nesting + 1).run({}).map(({ object }) => mapOf(object))
        : parseMaps(path === undefined ? entry : decodeText(entry, workspace.read(directory, entry)), entry);
    return plugins.flatMap((plugin) => {
      const kind = textOf(plugin['kind']);
      if (plugin['apiVersion'] === 'builtin' && !/^Helm|List$/.test(kind))
        return this.#addText(JSON.stringify(this.#withCopies(plugin, directory)), directory);
      const subject = workspace.subjectAt(
        kind,
        path ?? directory,
        textOf(fieldAt(plugin, 'metadata', 'name')),
      );
      if (/sops/i.test(kind)) workspace.lacks(subject, 'does not run, so its Secrets get placeholders');
      else
        workspace.gap(subject, 'no plugin of kustomize runs; test the output of `kustomize build` instead');
      return [];
    });
  }

  /** Renders an item of `helmCharts`. kustomize itself would download the chart into the repository. */
  #inflate(fields: JsonMap, file: string, home: string): readonly Document[] {
    const workspace = this.#workspace;
    const directory = dirname(file);
    const [name, version] = [textOf(fields['name']), String(fields['version'] ?? '')];
    const release = textOf(fields['releaseName'] ?? 'release-name');
    const namespace = textOf(fields['namespace'] ?? 'default');
    const subject = {
      ...workspace.subjectAt('Chart', file, textOf(fields['releaseName'] ?? name)),
      namespace,
    };
    const known = `name version repo releaseName namespace valuesFile valuesInline valuesMerge additionalValuesFiles
      includeCRDs skipHooks skipTests apiVersions debug`;
    workspace.checkFields(subject, '', fields, known);
    return workspace.attempt(subject, () => {
      const local = [join(home, `${name}-${version}`, name), join(home, name)].find(
        (path) => toolFor(resolve(directory, path)) === 'helm',
      );
      const chart =
        local === undefined
          ? remoteChart(workspace, { name, version, url: textOf(fields['repo']) }, subject.location)
          : { path: workspace.checkout.resolve(directory, local), isLocal: true };
      const read = (path: unknown): string => workspace.readText(directory, textOf(path));
      const { valuesFile, valuesInline = {}, valuesMerge } = fields;
      const values = [
        valuesFile === undefined || valuesMerge === 'replace' ? '' : read(valuesFile),
        JSON.stringify(valuesInline),
      ];
      if (valuesMerge === 'merge') values.reverse();
      values.push(...listOf(fields['additionalValuesFiles']).map(read));
      const flags = [
        `--no-hooks=${fields['skipHooks'] === true}`,
        `--skip-tests=${fields['skipTests'] === true}`,
        `--include-crds=${fields['includeCRDs'] === true}`,
        ...listOf(fields['apiVersions']).map((one) => `--api-versions=${textOf(one)}`),
      ];
      const location = `${workspace.shown(resolve(directory, textOf(valuesFile ?? file)))}:1`;
      return renderChart(workspace, chart, { release, namespace, values, flags }, location);
    });
  }
}
