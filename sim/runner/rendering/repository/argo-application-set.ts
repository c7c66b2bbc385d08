/** Generates the Applications of an ApplicationSet. */

import { basename, join, relative } from 'node:path';

import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { applyMergePatch } from '../../../../src/api/patch/merge-patch.ts';
import { isDirectory } from '../../../../src/host/files/manifest-directory.ts';
import { fieldAt } from '../../../manifests/fields.ts';
import { entriesBelow, matchesGlob } from './checkout.ts';
import type { Deployed, Deployer } from './deployer.ts';
import { helmTemplate } from './helm-template.ts';
import { Rejection } from './tools.ts';
import { parseMaps } from './workspace.ts';

const setFields = `generators template templatePatch goTemplate goTemplateOptions syncPolicy preservedFields
  ignoreApplicationDifferences`;

/** Argo CD's own template functions, which become named templates of Helm. */
const nameFunction = /(?<=(?:\{\{-?|[|(=]) ?)(?:normalize|slugify(?: \d+)?(?: true| false)?)(?=[ |)}])/g;

function definitionOf(call: string): string {
  const [name, length = '50', keepsWords = 'true'] = call.split(' ');
  const slug = 'regexReplaceAll "[^a-z0-9]+" (lower .) "-" | trimAll "-"';
  const words = `regexFind "^.{1,${length}}(-|$)" (${slug}) | default (${slug})`;
  const body =
    name === 'normalize'
      ? 'regexReplaceAll "[^a-z0-9.-]" (lower .) "-" | trunc 253'
      : `${keepsWords === 'true' ? words : slug} | trunc ${length}`;
  return `{{ define "${call}" }}{{ ${body} | trimAll "-." }}{{ end }}`;
}

export function renderApplicationSet(deployer: Deployer): Deployed {
  const { workspace, document, subject, spec } = deployer;
  workspace.checkFields(subject, 'spec.', spec, setFields);
  const location = workspace.locate(document, ['spec', 'template']);
  const generate = (generator: JsonMap) => {
    const template = applyMergePatch(
      spec['template'],
      fieldAt(generator['list'] ?? generator['git'], 'template') ?? {},
    );
    return fill(deployer, { template, patch: spec['templatePatch'] }, parametersOf(deployer, generator)).map(
      (filled) => {
        const application = applyMergePatch(
          filled['template'],
          parseMaps(textOf(filled['patch']), 'templatePatch')[0] ?? {},
        );
        const name = textOf(fieldAt(application, 'metadata', 'name'));
        if (name === '') throw new Rejection('its template has no metadata.name');
        const object = {
          ...mapOf(application),
          apiVersion: document.object.apiVersion,
          kind: 'Application',
          metadata: { name },
        };
        return { object, file: document.file, location };
      },
    );
  };
  if (listOf(spec['generators']).length === 0) throw new Rejection('it has no generators');
  const documents = listOf(spec['generators']).flatMap((one) =>
    workspace.attempt(subject, () => generate(mapOf(one))),
  );
  return { documents, namespace: subject.namespace, location };
}

function parametersOf(deployer: Deployer, { list, git, ...others }: JsonMap): readonly JsonMap[] {
  const { elements, elementsYaml } = mapOf(list);
  const { directories, files, pathParamPrefix, values } = mapOf(git);
  const [other] =
    Object.entries({ ...others, elementsYaml, files }).find(([, value]) => value !== undefined) ?? [];
  if (other !== undefined || !Array.isArray(elements ?? directories))
    throw new Error(
      `only generators with a list of elements or directories are followed${other === undefined ? '' : `, but one has \`${other}\``}; test the output of \`argocd appset generate -o yaml\` instead`,
    );
  if (list !== undefined) return listOf(elements).map(mapOf);
  const all = directoriesOf(deployer, mapOf(git)).map((path) => {
    const basenameNormalized = basename(path)
      .toLowerCase()
      .replaceAll(/[^a-z\d.-]/g, '-')
      .replaceAll(/^[.-]+|[.-]+$/g, '');
    const own = { path: { path, basename: basename(path), basenameNormalized, segments: path.split('/') } };
    return pathParamPrefix === undefined ? own : { [textOf(pathParamPrefix)]: own };
  });
  return fill(deployer, { values }, all).map((filled, i) => ({ ...all[i], ...filled }));
}

function directoriesOf(
  { workspace, subject }: Deployer,
  { repoURL, revision, directories }: JsonMap,
): readonly string[] {
  const rules = listOf(directories)
    .map(mapOf)
    .map(({ path, exclude }) => ({ globs: join(textOf(path)).split('/'), isExcluded: exclude === true }));
  const prefixes = rules.flatMap(({ globs, isExcluded }) =>
    isExcluded ? [] : globs.join('/').replace(/[^/]*[*?[].*/, ''),
  );
  const prefix = prefixes.find((one) => workspace.checkout.has(one)) ?? prefixes[0] ?? '';
  workspace.sourcePath(subject, textOf(repoURL), textOf(revision), prefix);
  const root = workspace.checkout.rootFor(prefix);
  const rulesAlong = (names: readonly string[]) =>
    rules.filter(({ globs }) =>
      names.every((name, i) => !name.startsWith('.') && matchesGlob(name, globs[i] ?? '')),
    );
  const found = entriesBelow(root, (path) => rulesAlong(relative(root, path).split('/')).length > 0)
    .filter(isDirectory)
    .map((path) => relative(root, path))
    .filter((path) => {
      const matches = rulesAlong(path.split('/')).filter(
        ({ globs }) => globs.length === path.split('/').length,
      );
      return matches.length > 0 && !matches.some(({ isExcluded }) => isExcluded);
    });
  if (found.length === 0) workspace.harmless(subject, 'has a generator that matches no directory', 'skipped');
  return found;
}

/** Returns a copy of the template for each set of parameters. */
function fill({ workspace, spec }: Deployer, template: JsonMap, all: readonly JsonMap[]): readonly JsonMap[] {
  const texts: string[] = [];
  mapTemplates(template, (text) => String(texts.push(text)));
  if (spec['goTemplate'] !== true || texts.length === 0)
    return all.map((one) => mapOf(mapTemplates(template, (text) => fillPlain(text, one))));
  // Helm has the same template language and nearly the same functions.
  const calls = texts.map((_, i) => `{{ include "${i}" . | toJson }}`).join(', ');
  const definitions = [
    ...texts.map((text, i) => `{{ define "${i}" }}${text.replaceAll(nameFunction, 'include "$&"')}{{ end }}`),
    ...new Set(texts.join().match(nameFunction)?.map(definitionOf)),
  ];
  const chart = new Map([
    ['chart/Chart.yaml', '{apiVersion: v2, name: template, version: 1.0.0}'],
    ['chart/templates/_fields.tpl', definitions.join('\n')],
    [
      'chart/templates/rows.yaml',
      `apiVersion: drydock.dev/v1\nkind: Rows\nmetadata: {name: rows}\nrows: [{{ range .Values.all }}[${calls}], {{ end }}]`,
    ],
  ]);
  const options = { release: 'template', namespace: 'default', values: [JSON.stringify({ all })], flags: [] };
  let rows: readonly unknown[];
  try {
    rows = listOf(fieldAt(helmTemplate(workspace.tools, chart, options).documents[0]?.object, 'rows'));
  } catch (error) {
    // Argo CD may have a function that Helm lacks.
    throw error instanceof Rejection && /function "\w+" not defined/.test(error.message)
      ? new Error(error.message)
      : error;
  }
  return rows.map((row) => mapOf(mapTemplates(template, (text) => textOf(listOf(row)[texts.indexOf(text)]))));
}

/** Argo CD leaves an unknown parameter as it is. */
function fillPlain(text: string, parameters: JsonMap): string {
  return text.replaceAll(/\{\{\s*([\w.-]+)(?:\[(\d+)\])?\s*\}\}/g, (whole, name: string, index?: string) => {
    const value = parameters[name] ?? fieldAt(parameters, ...name.split('.'));
    if (index !== undefined) return String(listOf(fieldAt(value, 'segments'))[Number(index)] ?? whole);
    return String((isMap(value) ? value['path'] : value) ?? whole);
  });
}

function mapTemplates(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === 'string') return value.includes('{{') ? change(value) : value;
  if (Array.isArray(value)) return value.map((item) => mapTemplates(item, change));
  return isMap(value)
    ? Object.fromEntries(mapTemplates(Object.entries(value), change) as [string, unknown][])
    : value;
}
