/** Reads and compiles the files of a policy. */

import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, isAbsolute, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as sucrase from 'sucrase';

import { mapOf, textOf } from '../../api/formats/json.ts';
import { parseYaml, readDocuments } from '../../api/yaml/document.ts';
import type {
  BundlePart,
  CompiledModule,
  ModuleGraph,
  PolicyBundle,
} from '../../scheduler/loading/bundle.ts';
import { loadError, whileLoading } from '../../scheduler/loading/link-policy.ts';
import { readUserText } from '../files/input-file.ts';
import { isFile } from '../files/is-file.ts';
import { readClusterQueues } from '../../scheduler/loading/kueue/cluster-queues.ts';
import { readSchedulerPart } from './read-scheduler.ts';
import {
  isFileArgument,
  parsePolicyText,
  partNameOf,
  policyNameOf,
  slurmFilePattern,
  type TextPart,
} from './policy-text.ts';
import { withPythonImports } from './python.ts';
import { readSlurmSite } from '../../scheduler/loading/slurm/read-site.ts';
import { recordInput } from '../files/recorded-inputs.ts';

const modulesMax = 1000;
const fileBytesMax = 64 * 2 ** 20;

/** Reads the files of a policy, whose paths are relative to `directory`. @throws UserError (exit code 2) */
export function readPolicyBundle(text: string, directory: string): PolicyBundle {
  const written = parsePolicyText(text).parts;
  if (written.length > 1 && written.some((part) => part.type === 'command' && part.isScheduler))
    throw loadError(
      text,
      new Error(
        'a scheduler binary cannot be combined with other policies: pass its configuration with --config',
      ),
    );
  const slurm = written.filter((part) =>
    part.type === 'file'
      ? slurmFilePattern.test(part.path)
      : part.type === 'built-in' && part.name === 'multifactor',
  );
  const parts = written.flatMap((part) => {
    if (!slurm.includes(part) || slurm.every(({ type }) => type === 'built-in'))
      return whileLoading(part.type === 'file' ? part.path : text, () => readPart(part, directory));
    return part === slurm[0] ? whileLoading(text, () => readSlurmParts(slurm, directory)) : [];
  });
  return { name: policyNameOf(text), parts };
}

/** Returns the paths of the files that a policy consists of. @throws UserError (exit code 2) */
export function policyFiles(text: string, directory = process.cwd()): string[] {
  return readPolicyBundle(text, directory).parts.flatMap((part) => {
    if (part.type === 'module') return Object.keys(part.modules);
    if (part.type === 'configuration') return [part.path];
    if (part.type === 'built-in') return part.files?.map(({ path }) => path) ?? [];
    const paths = [...part.words, part.scheduler?.path ?? ''].filter(
      (word) => isAbsolute(word) && isFile(word),
    );
    return withPythonImports(paths);
  });
}

/** All files of a Slurm site configure one `multifactor`. The parameters of any part override them. */
function readSlurmParts(parts: readonly TextPart[], directory: string): BundlePart {
  const paths = parts.flatMap((part) => (part.type === 'file' ? resolve(directory, part.path) : []));
  // A copy of the configuration directory still has the site's absolute paths.
  const { values, ...rest } = readSlurmSite(paths, readText, (included, from) =>
    [included, basename(included)].map((name) => resolve(dirname(from), name)).find(isFile),
  );
  for (const part of parts) Object.assign(values, part.values);
  return { type: 'built-in', name: 'multifactor', values, ...rest };
}

function readPart(part: TextPart, directory: string): BundlePart {
  const common = { name: partNameOf(part), values: part.values };
  if (part.type === 'built-in') return { type: 'built-in', ...common };
  if (part.type === 'command') {
    const missing = part.words.find(
      (word) => /^[^-].*\.py$/i.test(word) && !isFile(resolve(directory, word)),
    );
    if (missing !== undefined) throw new Error(`${resolve(directory, missing)} does not exist`);
    const words = part.words.map((word) =>
      isFileArgument(word, directory) ? resolve(directory, word) : word,
    );
    for (const word of words) if (isFileArgument(word, directory)) recordInput(word);
    const command = { type: 'command', ...common, words } as const;
    if (!part.isScheduler) return command;
    return readSchedulerPart(command, directory, (path) => readYamlPart(path, { name: path, values: {} }));
  }
  const path = resolve(directory, part.path);
  if (!/\.(ya?ml|json)$/i.test(path)) return { type: 'module', ...common, ...readModuleGraph(path) };
  return readYamlPart(path, common);
}

/** Reads a KubeSchedulerConfiguration, its ConfigMap, or Kueue's ClusterQueues. @throws Error */
export function readYamlPart(path: string, common: Pick<BundlePart, 'name' | 'values'>): BundlePart {
  const read = readDocuments(readText(path), 'core');
  if (!read.ok)
    throw new Error(
      `invalid YAML: ${(read.error.cause as Error).message.split(/:?\n/)[0]} at line ${read.error.line}`,
    );
  const documents = read.value.map(({ value }) => value);
  const queues = readClusterQueues(documents);
  if (queues !== undefined) {
    const files = [{ path, warnings: queues.warnings }];
    return { type: 'built-in', name: 'quota', values: { ...queues.values, ...common.values }, files };
  }
  const embedded = embeddedConfigurationOf(documents);
  if (embedded !== undefined) return { type: 'configuration', ...common, path, value: embedded };
  if (documents.length <= 1) return { type: 'configuration', ...common, path, value: documents[0] ?? null };
  throw new Error(
    `it has ${documents.length} documents: expected one KubeSchedulerConfiguration, or ClusterQueues of Kueue`,
  );
}

/** Returns the configuration in a scheduler's ConfigMap, or undefined if there is no ConfigMap. @throws Error */
function embeddedConfigurationOf(documents: readonly unknown[]): unknown {
  const configMaps = documents
    .flatMap((each) => mapOf(each)['items'] ?? each)
    .map(mapOf)
    .filter(({ kind }) => kind === 'ConfigMap');
  if (configMaps.length === 0) return undefined;
  const texts = configMaps
    .flatMap(({ data }) => Object.values(mapOf(data)).map(textOf))
    .filter((text) => text.includes('KubeSchedulerConfiguration'));
  if (texts.length === 1) return parseYaml(texts[0]!, 'core');
  throw new Error(`its ConfigMaps have ${texts.length} keys with a KubeSchedulerConfiguration: expected one`);
}

/** Compiles a file and the files that it imports by relative paths. @throws Error */
export function readModuleGraph(entry: string): ModuleGraph {
  const modules: Record<string, CompiledModule> = {};
  const paths = new Set([entry]);
  for (const path of paths) {
    if (paths.size > modulesMax) throw new Error(`it imports more than ${modulesMax} files`);
    const code = compile(path, readText(path));
    const imports: Record<string, string> = {};
    for (const [, , specifier] of code.matchAll(/\brequire\((['"])([./].*?)\1\)/g)) {
      const target = resolveImport(resolve(dirname(path), specifier!));
      if (target !== undefined) paths.add((imports[specifier!] = target));
    }
    modules[path] = { code, imports };
  }
  return { path: entry, modules };
}

/** As in TypeScript, `./a.js` and `./a` may stand for `./a.ts`. */
function resolveImport(path: string): string | undefined {
  return [path, path.replace(/\.(m?)js$/, '.$1ts'), `${path}.ts`, `${path}.js`].find(isFile);
}

function compile(path: string, source: string): string {
  // Loading the compiler takes 100 ms, which a run without a policy file should not pay.
  const { transform } = createRequire(import.meta.url)('sucrase') as typeof sucrase;
  try {
    if (/\.json$/i.test(path)) {
      JSON.parse(source);
      return `exports.__esModule = true; exports.default = JSON.parse(${JSON.stringify(source)});`;
    }
    const { code } = transform(source.replace(/^#!.*/, ''), {
      transforms: /ts$/i.test(path) ? ['typescript', 'imports'] : ['imports'],
      disableESTransforms: true,
    });
    const meta = JSON.stringify({ url: pathToFileURL(path).href, filename: path, dirname: dirname(path) });
    return `"use strict";const $importMeta = ${meta};${code.replace(/\bimport\.meta\b/g, '$$importMeta')}`;
  } catch (error) {
    const { message, loc } = error as Error & { readonly loc?: { readonly line: number } };
    const where = loc === undefined ? path : `${path}:${loc.line}`;
    throw new Error(`syntax error: ${message.replace(/ \(\d+:\d+\)$/, '')} (${where})`, { cause: error });
  }
}

function readText(path: string): string {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status === undefined) throw new Error(`${path} does not exist`);
  if (status.isDirectory()) throw new Error(`${path} is a directory: name the policy file`);
  if (status.size > fileBytesMax) throw new Error(`${path} is larger than ${fileBytesMax / 2 ** 20} MiB`);
  return readUserText(path);
}
