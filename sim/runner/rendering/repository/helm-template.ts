/** Runs `helm template`, which needs no cluster. */

import { join } from 'node:path';

import { mapOf } from '../../../../src/api/formats/json.ts';
import { parseLocatedManifests } from '../../../../src/api/manifests/manifest.ts';
import { apiVersionOf, splitGroupVersion } from '../../../../src/api/meta/resource.ts';
import { builtinResources } from '../../../../src/api/meta/resources.ts';
import { unpack } from '../../../../src/host/files/chart-archive.ts';
import { fieldAt } from '../../../manifests/fields.ts';
import { titleOf } from '../../../manifests/manifest.ts';
import { newerKinds } from '../../../manifests/newer-api.ts';
import type { Document } from '../../../manifests/rendering.ts';
import { withDiscovery, type ServedKind } from '../helm-discovery.ts';
import { documentsOf, Rejection, run, type Files, type Tools } from './tools.ts';

const archiveDepthMax = 5;
const unpackedBytesMax = 256 * 1024 ** 2;
const builtinKinds = builtinResources.map((one) => ({ apiVersion: apiVersionOf(one), kind: one.kind }));
const readsCluster = /\blookup\s+"|APIVersions\.Has\s+"(?![\w.]+\.k8s\.io\/)[\w-]+\./;
const servedBy = (kubeVersion: string) => [...builtinKinds, ...newerKinds(kubeVersion)];
const versionsOf = (kubeVersion: string) =>
  new Set(servedBy(kubeVersion).flatMap(({ apiVersion, kind }) => [apiVersion, `${apiVersion}/${kind}`]));
const randomFunction =
  /\{\{[^}]*\b(?:rand[A-Z]|gen[A-Z]|(?:uuidv4|now|shuffle|htpasswd|bcrypt|encryptAES)\b)/;
/** Helm has the schemas of the drafts built in. It loads any other from its URL, which may name a local file. */
const remoteSchema =
  /"\$(?:ref|dynamicRef|recursiveRef)"\s*:\s*"(?!#)|"\$schema"\s*:\s*"(?!https?:\/\/json-schema\.org\/(?:draft-0[467]\/|draft\/20(?:19-09|20-12)\/)?schema#?")/;

export interface TemplateOptions {
  readonly release: string;
  readonly namespace: string;
  /** The texts of the values files. Later ones take precedence. */
  readonly values: readonly string[];
  /** Further flags, each with its value in one word. */
  readonly flags: readonly string[];
}

type Texts = readonly (readonly [file: string, text: string])[];

interface Output {
  /** Their files are relative to the chart. */
  readonly documents: readonly Document[];
  readonly repeatedKeys: readonly string[];
  readonly notice: string;
}

/** `chart` has the file `chart.tgz` or the directory `chart`. */
export function helmTemplate(tools: Tools, chart: Files, options: TemplateOptions): Output {
  const values = options.values.map((text, i) => [`values-${i + 1}.yaml`, text] as const);
  const files: Files = new Map([...chart, ...values]);
  const versions = versionsOf(tools.kubeVersion);
  return tools.render('helm', files, [options, tools.kubeVersion, ...versions], (directory) => {
    const { texts, isComplete } = textsOf(files);
    const skipsSchema =
      !isComplete || texts.some(([name, text]) => name.includes('values.schema.json') && loadsSchemas(text));
    const words = [
      '--include-crds',
      `--namespace=${options.namespace}`,
      `--kube-version=${tools.kubeVersion}`,
      `--api-versions=${[...versions].join(',')}`,
      // Helm reads the value of this flag as a line of CSV.
      ...values.map(([file]) => `--values="${join(directory, file).replaceAll('"', '""')}"`),
      ...(skipsSchema ? ['--skip-schema-validation'] : []),
      ...options.flags,
      '--',
      options.release,
      join(directory, chart.has('chart.tgz') ? 'chart.tgz' : 'chart'),
    ];
    const first = template(words, texts, tools);
    const second = texts.some(([, text]) => randomFunction.test(text))
      ? run('helm', ['template', ...words])
      : first;
    const repeatedKeys: string[] = [];
    const documents = parse(withServedVersions(first, words, tools.kubeVersion), repeatedKeys);
    const others = second === first ? [] : parse(second, []);
    const notices = [
      skipsSchema ? 'the values are not validated, because Helm could download parts of their schema' : [],
      second === first
        ? []
        : 'the chart generates random values, so a replay may differ; for exact replays, test the saved output of `helm template`',
    ];
    return {
      documents: documents.map((one) => withRandomKeys(one, others, texts)),
      repeatedKeys,
      notice: notices.flat().join('; '),
    };
  });
}

/** A template that reads the cluster's objects or custom APIs may fail only because there is no cluster. */
function template(words: readonly string[], texts: Texts, { isVersionAssumed }: Tools): string {
  try {
    return run('helm', ['template', ...words]);
  } catch (error) {
    if (!(error instanceof Rejection) || !error.dependsOnInput) throw error;
    const [file] = /templates\/[^\s:]+(?=:\d)/.exec(error.message) ?? [];
    const needsCluster =
      (isVersionAssumed && error.message.includes('requires kubeVersion')) ||
      (file !== undefined && reachedBy(file, texts).some((text) => readsCluster.test(text)));
    throw needsCluster ? new Error(error.message, { cause: error }) : error;
  }
}

function loadsSchemas(schema: string): boolean {
  return remoteSchema.test(
    schema.replaceAll(/\\u[\da-fA-F]{4}/g, (escape) => String(JSON.parse(`"${escape}"`))),
  );
}

/** Unless `isComplete`, Helm may find other files in an archive. */
function textsOf(files: Files): { readonly texts: Texts; readonly isComplete: boolean } {
  const texts: Texts[number][] = [];
  let isComplete = true;
  let bytes = 0;
  const add = (name: string, content: Buffer | string, depth: number): void => {
    bytes += content.length;
    if (bytes > unpackedBytesMax || depth > archiveDepthMax)
      throw new Error(
        `the chart exceeds ${unpackedBytesMax / 1024 ** 2} MiB or ${archiveDepthMax} levels of archives`,
      );
    if (!/\.tgz(?:$|[/\\])/.test(name)) texts.push([name, String(content)]);
    else
      for (const entry of unpack(Buffer.from(content), () => (isComplete = false))) add(...entry, depth + 1);
  };
  for (const entry of files) add(...entry, 0);
  return { texts, isComplete };
}

function parse(output: string, repeatedKeys: string[]): readonly Document[] {
  let file = 'Chart.yaml';
  return documentsOf(output).flatMap((text) => {
    // Only the first document of a file in crds/ has this comment.
    file = /^# Source: (?:(?!crds\/)[^/\n]+\/)?(.+)$/m.exec(text)?.[1] ?? file;
    const parsed = parseLocatedManifests(text, `${file} (as rendered)`, (at) => repeatedKeys.push(at));
    if (!parsed.ok) throw new Rejection(parsed.error, true);
    return parsed.value.map(({ object }) => ({ object, file, renderedBy: 'helm' as const }));
  });
}

function withRandomKeys(document: Document, others: readonly Document[], texts: Texts): Document {
  const { object } = document;
  const other = others.find(
    (one) =>
      titleOf(one.object) === titleOf(object) && one.object.metadata.namespace === object.metadata.namespace,
  );
  if (other === undefined || object.apiVersion !== 'v1') return document;
  const randomKeys = ['data', 'stringData'].flatMap((field) =>
    Object.keys(mapOf(fieldAt(object, field))).filter(
      (key) => fieldAt(object, field, key) !== fieldAt(other.object, field, key),
    ),
  );
  return randomKeys.length === 0 || mayKeepValues(document.file, texts)
    ? document
    : { ...document, randomKeys };
}

/** Reports whether a template, or a helper that it names, can reuse the values of an installed release. */
function mayKeepValues(file: string, texts: Texts): boolean {
  const reached = reachedBy(file, texts);
  return reached.length === 0 || reached.some((text) => /\blookup\s|\.Release\.Is/.test(text));
}

/** Returns the texts of a template and of the helpers that it names. */
function reachedBy(file: string, texts: Texts): readonly string[] {
  const ending = file.slice(file.lastIndexOf('templates/'));
  const helpers = texts.flatMap(([, text]) => text.split(/\bdefine\s+(?=")/).slice(1));
  const reached = new Set(texts.filter(([name]) => name.endsWith(ending)).map(([, text]) => text));
  for (const text of reached)
    for (const [, name] of text.matchAll(/\b(?:include|template)\s+("[^"]+")/g))
      for (const helper of helpers) if (helper.startsWith(name!)) reached.add(helper);
  return [...reached];
}

/** Renders the chart again if it has chosen an API version that Kubernetes has removed. */
function withServedVersions(offline: string, words: readonly string[], kubeVersion: string): string {
  const versions = versionsOf(kubeVersion);
  const unserved = kindsIn(offline).filter(({ apiVersion, kind }) => !versions.has(`${apiVersion}/${kind}`));
  const custom = unserved.filter(({ apiVersion }) => !isBuiltinGroup(splitGroupVersion(apiVersion).group));
  if (custom.length === unserved.length) return offline;
  return withDiscovery([...servedBy(kubeVersion), ...custom], kubeVersion, (env) => {
    try {
      return run('helm', ['template', '--validate', '--disable-openapi-validation', ...words], {
        env,
        needsNetwork: true,
      });
    } catch {
      // The chart always uses the removed version, which validation reports with its line.
      return offline;
    }
  });
}

function isBuiltinGroup(name: string): boolean {
  return name === 'extensions' || builtinResources.some(({ group }) => group === name);
}

function kindsIn(output: string): readonly ServedKind[] {
  return documentsOf(output).flatMap((text) => {
    const [apiVersion, kind] = ['apiVersion', 'kind'].map(
      (key) => new RegExp(`^${key}:\\s*["']?([\\w./-]+)`, 'm').exec(text)?.[1],
    );
    return apiVersion === undefined || kind === undefined ? [] : { apiVersion, kind };
  });
}
