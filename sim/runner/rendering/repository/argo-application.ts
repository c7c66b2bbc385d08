/** Renders what an Argo CD Application deploys (https://argo-cd.readthedocs.io/en/stable/user-guide/). */

import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';

import { listOf, mapOf, textOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import type { YamlPath } from '../../../../src/api/yaml/node.ts';
import { isDirectory } from '../../../../src/host/files/manifest-directory.ts';
import { keptReplicasAnnotation, titleOf } from '../../../manifests/manifest.ts';
import { withMetadata, type Document } from '../../../manifests/rendering.ts';
import { fileOfChart, remoteChart, renderChart, type Chart } from './chart.ts';
import { entriesBelow, matchesGlob, urlKey } from './checkout.ts';
import type { Deployed, Deployer } from './deployer.ts';
import { kustomizationIn, kustomize } from './kustomize.ts';
import { matchesPath } from './path-patterns.ts';
import { Rejection } from './tools.ts';
import { toolFor } from './workspace.ts';

const applicationFields =
  'project source sources destination syncPolicy ignoreDifferences info revisionHistoryLimit';
const sourceFields = 'repoURL targetRevision path chart ref name helm kustomize directory plugin';
const helmFields = `releaseName namespace valueFiles ignoreMissingValueFiles values valuesObject parameters apiVersions
  skipCrds skipTests skipSchemaValidation passCredentials version`;
const kustomizeFields =
  'namespace namePrefix nameSuffix images replicas patches components commonLabels commonAnnotations';

export function renderApplication(deployer: Deployer): Deployed {
  const { workspace, subject, spec } = deployer;
  workspace.checkFields(subject, 'spec.', spec, applicationFields);
  workspace.checkFields(subject, 'spec.syncPolicy.', spec['syncPolicy'], 'automated syncOptions retry');
  const { server, name, namespace: given } = mapOf(spec['destination']);
  const [cluster, namespace] = [textOf(server) || textOf(name), textOf(given) || 'default'];
  if (!/^(?:in-cluster|)$|\/kubernetes\.default\.svc/.test(cluster))
    workspace.harmless(subject, `deploys to ${cluster}, but all destinations are one simulated cluster`);
  const parts = listOf(spec['sources']).map((one, i) =>
    renderSource(deployer, mapOf(one), ['spec', 'sources', i], namespace),
  );
  if (parts.length === 0)
    parts.push(renderSource(deployer, mapOf(spec['source']), ['spec', 'source'], namespace));
  // Argo CD applies the last definition of an object.
  const keyOf = ({ object }: Document): unknown =>
    object.metadata.name === undefined
      ? object
      : `${object.apiVersion} ${titleOf(object)} ${object.metadata.namespace ?? namespace}`;
  const documents = new Map(parts.flatMap((part) => part.documents).map((one) => [keyOf(one), one]));
  const { location } = parts.find((part) => part.documents.length > 0) ?? subject;
  return {
    documents: [...documents.values()].map((one) => withKeptReplicas(one, deployer)),
    namespace,
    location,
  };
}

/** `ignoreDifferences` hides a difference from the status, but a sync still resets the field without the option. */
function withKeptReplicas(document: Document, { workspace, subject, spec }: Deployer): Document {
  const { kind, metadata } = document.object;
  const isIgnored =
    /^(?:Deployment|StatefulSet|Rollout)$/.test(kind) &&
    listOf(spec['ignoreDifferences'])
      .map(mapOf)
      .some(
        (rule) =>
          [kind, '*'].includes(textOf(rule['kind'])) &&
          (rule['name'] ?? metadata.name) === metadata.name &&
          Object.values(rule)
            .flat()
            .some((one) =>
              ['/spec/replicas', '.spec.replicas', 'kube-controller-manager'].includes(textOf(one)),
            ),
      );
  if (!isIgnored) return document;
  const option = 'RespectIgnoreDifferences=true';
  if (listOf(mapOf(spec['syncPolicy'])['syncOptions']).includes(option))
    return withMetadata(document, { annotations: { [keptReplicasAnnotation]: 'true' } });
  workspace.harmless(
    subject,
    `resets replicas in spite of ignoreDifferences, because it lacks the sync option ${option}`,
  );
  return document;
}

function renderSource(deployer: Deployer, source: JsonMap, at: YamlPath, namespace: string): Deployed {
  const { workspace, subject } = deployer;
  const { location } = subject;
  workspace.checkFields(subject, 'source.', source, sourceFields);
  const [url, path, name] = [textOf(source['repoURL']), textOf(source['path']), textOf(source['chart'])];
  const version = String(source['targetRevision'] ?? '');
  const helm = (chart: Chart): Deployed =>
    renderHelm(deployer, chart, mapOf(source['helm']), [...at, 'helm'], namespace);
  if (url === '') throw new Rejection('it has no source with a repoURL');
  if (name === '' && path.startsWith('/'))
    throw new Rejection(`Argo CD rejects the absolute path ${path}; remove its leading slash`);
  const plugin = {
    ...subject,
    kind: 'Plugin',
    name: textOf(mapOf(source['plugin'])['name']) || subject.name,
  };
  // Many plugins only wrap kustomize or Helm, so the result without them is worth testing.
  if (source['plugin'] !== undefined) {
    if (name === '' && toolFor(workspace.sourcePath(subject, url, version, path)) === undefined)
      throw new Error('no plugin of Argo CD runs; test the output of its plugin instead');
    workspace.gap(
      plugin,
      'no plugin of Argo CD runs; its sources are rendered by kustomize or Helm alone',
      false,
    );
  }
  if (name !== '')
    return helm(
      remoteChart(workspace, { name, version, url: url.includes('://') ? url : `oci://${url}` }, location),
    );
  if (url.startsWith('oci://'))
    return helm(remoteChart(workspace, { name: basename(url), version, url: dirname(url) }, location));
  if (path === '' && source['ref'] !== undefined) return { documents: [], location };
  if (source['helm'] !== undefined && !workspace.isOwn(subject, url, path))
    return helm(
      remoteChart(workspace, { name: basename(join(urlKey(url), path)), version: '', url: '' }, location),
    );
  const directory = workspace.sourcePath(subject, url, version, path);
  if (readdirSync(directory).some((file) => file.startsWith('.argocd-source')))
    workspace.minorGap(subject, '.argocd-source', 'drydock does not follow the overrides in these files');
  if ((source['helm'] ?? source['directory']) === undefined && kustomizationIn(directory) !== undefined) {
    workspace.checkFields(subject, 'kustomize.', source['kustomize'], kustomizeFields);
    return {
      documents: kustomize(workspace, directory, { edits: editsOf(mapOf(source['kustomize'])) }),
      location,
    };
  }
  if (toolFor(directory) === 'helm') return helm({ path: directory, isLocal: true });
  workspace.checkFields(subject, 'source.', source, sourceFields.replace('helm kustomize ', ''));
  return { documents: readDirectory(deployer, directory, mapOf(source['directory'])), location };
}

function renderHelm(
  deployer: Deployer,
  chart: Chart,
  helm: JsonMap,
  at: YamlPath,
  namespace: string,
): Deployed {
  const { workspace, document, subject } = deployer;
  workspace.checkFields(subject, 'helm.', helm, helmFields);
  const inline = ['valuesObject', 'values'].find((key) => Boolean(helm[key]));
  let file = chart.isLocal ? join(chart.path, 'values.yaml') : undefined;
  const names = listOf(helm['valueFiles']).map(textOf);
  // A file that is also named explicitly keeps that position.
  const expanded = names.flatMap((name) =>
    expand(deployer, chart, name).filter((one) => one === name || !names.includes(one)),
  );
  const values = [...new Set(expanded)].map((name) => {
    try {
      const path = valuesPath(deployer, chart, name);
      file = path ?? file;
      return path === undefined ? fileOfChart(chart, name) : workspace.readText('/', path);
    } catch (error) {
      if (helm['ignoreMissingValueFiles'] !== true) throw error;
      const { message } = error as Error;
      if (/does not exist|has no path/.test(message))
        workspace.harmless(subject, `is rendered without an optional values file, because ${message}`);
      else workspace.minorGap(subject, 'helm.valueFiles', message);
      return '';
    }
  });
  if (inline !== undefined) values.push(textOf(helm[inline]) || JSON.stringify(helm[inline]));
  const flags = [
    ...listOf(helm['parameters'])
      .map(mapOf)
      .map(({ name, value, forceString }) => {
        const text = String(value ?? '').replaceAll(/\$\{?ARGOCD_APP_NAME(SPACE)?\b\}?/g, (_, space) =>
          space === undefined ? subject.name : namespace,
        );
        const escaped = /^\{.*\}$/.test(text) ? text : text.replaceAll(/(?<!\\),/g, '\\,');
        return `--set${forceString === true ? '-string' : ''}=${textOf(name)}=${escaped}`;
      }),
    ...listOf(helm['apiVersions']).map((one) => `--api-versions=${textOf(one)}`),
    ...(helm['skipSchemaValidation'] === true ? ['--skip-schema-validation'] : []),
    `--include-crds=${helm['skipCrds'] !== true}`,
  ];
  const location =
    inline === undefined && file !== undefined && existsSync(file)
      ? `${workspace.shown(file)}:1`
      : workspace.locate(document, [...at, inline ?? 'parameters']);
  const options = {
    release: textOf(helm['releaseName']) || subject.name,
    namespace: textOf(helm['namespace']) || namespace,
    values,
    flags,
  };
  return { documents: renderChart(workspace, chart, options, location), location };
}

/** Returns the values files that a pattern matches, or else the name itself, whose read then reports the cause. */
function expand(deployer: Deployer, chart: Chart, name: string): readonly string[] {
  const [, prefix = '', pattern] = /^([^*?[]*\/)?(.*)/s.exec(name)!;
  try {
    const root = /[*?[]/.test(name) ? valuesPath(deployer, chart, prefix) : undefined;
    if (root === undefined) return [name];
    const files = entriesBelow(root, () => true).flatMap((one) =>
      isDirectory(one) ? [] : relative(root, one),
    );
    const matches = files.filter((one) => matchesPath(one, pattern!)).map((one) => prefix + one);
    return matches.length === 0 ? [name] : matches;
  } catch {
    return [name];
  }
}

/** Returns undefined for a file of a remote chart. */
function valuesPath({ workspace, subject, spec }: Deployer, chart: Chart, name: string): string | undefined {
  if (name.includes('://')) throw new Error(`the values file ${name} needs the network or a plugin`);
  const [, ref, path = ''] = /^\$([^/]+)\/(.*)/.exec(name) ?? [];
  if (ref !== undefined) {
    const source = listOf(spec['sources'])
      .map(mapOf)
      .find((one) => one['ref'] === ref);
    if (source === undefined) throw new Rejection(`no source has the ref of ${name}`);
    return workspace.sourcePath(subject, textOf(source['repoURL']), textOf(source['targetRevision']), path);
  }
  if (!chart.isLocal && /[*?[]/.test(name)) throw new Error(`${name} is not expanded in a remote chart`);
  if (!chart.isLocal) return undefined;
  return name.startsWith('/')
    ? workspace.sourcePath(subject, undefined, '', name)
    : workspace.checkout.resolve(chart.path, name);
}

function editsOf(fields: JsonMap): JsonMap {
  const images = listOf(fields['images']).map((image) => {
    const [, old, newName, newTag, digest] = /^(?:([^=]+)=)?(.*?)(?::([\w.-]+))?(?:@(.+))?$/s.exec(
      textOf(image),
    )!;
    return { name: old ?? newName, newName, newTag, digest };
  });
  const replicas = listOf(fields['replicas'])
    .map(mapOf)
    .map(({ name, count }) => ({ name, count: Number(count) }));
  return {
    ...Object.fromEntries(kustomizeFields.split(' ').map((key) => [key, fields[key]])),
    images,
    replicas,
  };
}

function readDirectory(
  { workspace }: Deployer,
  directory: string,
  { recurse, include, exclude }: JsonMap,
): readonly Document[] {
  return entriesBelow(directory, () => recurse === true).flatMap((path) => {
    const name = relative(directory, path);
    if (isDirectory(path) || !matchesGlob(name, textOf(include) || '*') || matchesGlob(name, textOf(exclude)))
      return [];
    if (toolFor(path) === 'kustomize') {
      workspace.gap(
        workspace.subjectAt('File', path),
        'Argo CD reads it as a plain manifest; exclude it, or remove `directory` from the source',
        false,
      );
      return [];
    }
    if (name.endsWith('.jsonnet'))
      workspace.gap(workspace.subjectAt('File', path), 'Jsonnet is not evaluated; test its output instead');
    return /\.(?:ya?ml|json)$/.test(name) ? workspace.readManifests(path) : [];
  });
}
