/** Renders what a Flux Kustomization or a HelmRelease deploys (https://fluxcd.io/flux/components/). */

import { createHash } from 'node:crypto';
import { basename, dirname, join, relative } from 'node:path';

import { listOf, mapOf, textOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { fieldAt } from '../../../manifests/fields.ts';
import { hookEventsOf } from '../../../manifests/helm.ts';
import type { Release } from '../../../manifests/manifest.ts';
import { credentialName } from '../../../manifests/redaction.ts';
import { withMetadata, type Document } from '../../../manifests/rendering.ts';
import { fileOfChart, remoteChart, renderChart, type Chart } from './chart.ts';
import { isWithin, urlKey } from './checkout.ts';
import type { Deployer, Deployed } from './deployer.ts';
import { fluxOf } from './flux-installation.ts';
import { kustomize, postRender } from './kustomize.ts';
import { placeholderFor, substitute } from './substitute.ts';
import { AbsentPath } from './tools.ts';

const releaseNameLengthMax = 53;
/** The fields of both kinds that are followed, or that do not change what is deployed. */
const commonFields = `interval retryInterval timeout serviceAccountName dependsOn targetNamespace commonMetadata
  healthCheckExprs suspend kubeConfig`;
const kustomizationFields = `${commonFields} sourceRef path patches patchesStrategicMerge images components namePrefix
  nameSuffix postBuild prune wait healthChecks deletionPolicy decryption force buildMetadata`;
const releaseFields = `${commonFields} chart chartRef releaseName values valuesFrom postRenderers install upgrade rollback
  uninstall test driftDetection maxHistory storageNamespace persistentClient postRenderStrategy waitStrategy`;

export function renderKustomization(deployer: Deployer): Deployed {
  const { workspace, subject, spec } = deployer;
  workspace.checkFields(subject, 'spec.', spec, kustomizationFields);
  const directory = pathIn(deployer, mapOf(spec['sourceRef']), textOf(spec['path']));
  const { targetNamespace: namespace, components, namePrefix, nameSuffix } = spec;
  const edits = { ...patchesOf(spec), namespace, components, namePrefix, nameSuffix };
  const flux = { subject, ignore: textOf(specOf(find(deployer, mapOf(spec['sourceRef'])))['ignore']) };
  const documents = kustomize(workspace, directory, { edits, flux, substitute: substitutionOf(deployer) });
  return {
    documents: documents.map((one) => withMetadata(one, mapOf(spec['commonMetadata']))),
    location: subject.location,
  };
}

function patchesOf({ patches, patchesStrategicMerge, images }: JsonMap): JsonMap {
  const merges = listOf(patchesStrategicMerge).map((patch) => ({ patch: JSON.stringify(patch) }));
  return { patches: [...listOf(patches), ...merges], images };
}

function find(
  { objectsOf, subject }: Deployer,
  { kind, name, namespace = subject.namespace }: JsonMap,
): Document | undefined {
  return objectsOf(textOf(kind)).find(
    ({ object: { metadata } }) => metadata.name === name && (metadata.namespace ?? namespace) === namespace,
  );
}

function specOf(document: Document | undefined): JsonMap {
  return mapOf(fieldAt(document?.object, 'spec'));
}

/** Reports whether the objects that a Kustomization reads have been rendered. */
export function hasInputs(deployer: Deployer): boolean {
  const { postBuild, sourceRef } = deployer.spec;
  const source = fieldAt(sourceRef, 'name') === 'flux-system' ? [] : [sourceRef];
  return [...source, ...listOf(fieldAt(postBuild, 'substituteFrom'))].every(
    (one) => find(deployer, mapOf(one)) !== undefined,
  );
}

function pathIn(deployer: Deployer, reference: JsonMap, path: string): string {
  const { workspace, subject } = deployer;
  if (reference['kind'] === 'ExternalArtifact')
    return pathInArtifact(deployer, textOf(reference['name']), path);
  const { url, endpoint, ref, include } = specOf(find(deployer, reference));
  if (include !== undefined)
    workspace.minorGap(subject, 'include', 'drydock does not follow this field of its source');
  const { commit, name, semver, tag, branch } = mapOf(ref);
  if (reference['name'] !== 'flux-system' && (url ?? endpoint) === undefined && !workspace.checkout.has(path))
    throw new AbsentPath(
      path,
      `the repository has no path ${path}, and its source is not in the input; add the source`,
    );
  // `flux bootstrap` creates the source of this name for the repository itself.
  return reference['name'] === 'flux-system'
    ? workspace.sourcePath(subject, undefined, '', path)
    : workspace.sourcePath(
        subject,
        textOf(url ?? endpoint) || undefined,
        textOf(commit ?? name ?? semver ?? tag ?? branch),
        path,
      );
}

/** An ArtifactGenerator copies directories of other sources. */
function pathInArtifact(deployer: Deployer, name: string, path: string): string {
  for (const { artifacts, sources } of deployer.objectsOf('ArtifactGenerator').map(specOf)) {
    const artifact = listOf(artifacts).find((one) => fieldAt(one, 'name') === name);
    for (const copy of listOf(fieldAt(artifact, 'copy')).map(mapOf).toReversed()) {
      const [, alias, from = ''] = /^@([^/]+)\/([^*]*)\*\*$/.exec(textOf(copy['from'])) ?? [];
      const to = join('/', textOf(copy['to']).replace('@artifact', ''));
      const source = listOf(sources)
        .map(mapOf)
        .find((one) => one['alias'] === alias && one['kind'] !== 'ExternalArtifact');
      deployer.workspace.checkFields(
        deployer.subject,
        'copy.',
        copy,
        source === undefined ? 'to' : 'from to',
      );
      if (source !== undefined && isWithin(to, join('/', path)))
        return pathIn(deployer, source, join(from, relative(to, join('/', path))));
    }
  }
  throw new Error(`no ArtifactGenerator copies a directory of the repository to ${path || '.'} in ${name}`);
}

/** Returns the entries of a ConfigMap or a Secret. The value of an encrypted one is undefined. */
function entriesOf(document: Document | undefined): ReadonlyMap<string, string | undefined> {
  const { kind, data, stringData } = mapOf(document?.object);
  const decode = (fields: unknown, encoding: BufferEncoding) =>
    Object.entries(mapOf(fields)).map(([key, value]) => {
      const text = Buffer.from(String(value), encoding).toString();
      return [key, `${String(value)} ${text}`.includes('ENC[') ? undefined : text] as const;
    });
  return new Map([...decode(data, kind === 'Secret' ? 'base64' : 'utf8'), ...decode(stringData, 'utf8')]);
}

function substitutionOf(deployer: Deployer): ((text: string) => string) | undefined {
  const { workspace, subject, spec } = deployer;
  const { substitute: inline, substituteFrom, substituteStrategy } = mapOf(spec['postBuild']);
  workspace.checkFields(
    subject,
    'spec.postBuild.',
    spec['postBuild'],
    'substitute substituteFrom substituteStrategy',
  );
  const sources = listOf(substituteFrom).map((one) => entriesOf(find(deployer, mapOf(one))));
  const variables = new Map([
    ...sources.flatMap((one) => [...one]),
    ...Object.entries(mapOf(inline)).map(([key, value]) => [key, String(value)] as const),
  ]);
  if (variables.size + sources.length === 0 && substituteStrategy !== 'Always') return undefined;
  const { minor, settings } = fluxOf(deployer);
  const gate = /StrictPostBuildSubstitutions=(\w+)/.exec(settings)?.[1];
  const isStrict = gate === undefined ? minor >= 9 : gate === 'true';
  const defaulted = new Set<string>();
  const valueOf = (name: string, hasDefault: boolean): string => {
    const value = variables.get(name);
    if (value !== undefined) return value.replaceAll('\n', '');
    const isUnknown = variables.has(name) || sources.some(({ size }) => size === 0);
    const text = `gets ${hasDefault ? 'the default' : 'a placeholder'} for \${${name}}, whose value is encrypted or not in the input`;
    // A default is a plausible value, such as a number of replicas, so no later check shows that it may be wrong.
    if (isUnknown && hasDefault && !credentialName.test(name)) {
      if (!defaulted.has(name)) workspace.minorGap(subject, name, `the release ${text}`);
      defaulted.add(name);
    } else if (isUnknown) workspace.lacks(subject, text);
    else if (!hasDefault && isStrict)
      workspace.reject(
        subject,
        `\${${name}} is not set, which Flux 2.${minor} rejects`,
        'set the variable, give it a default, or write $$ for a literal $',
      );
    else if (!hasDefault) workspace.harmless(subject, `does not set \${${name}}, so it is empty`);
    if (!isUnknown || hasDefault) return '';
    workspace.placeholders.add(placeholderFor(name));
    return placeholderFor(name);
  };
  return (text) =>
    /^ {4}kustomize\.toolkit\.fluxcd\.io\/substitute: disabled$/m.test(text)
      ? text
      : substitute(text, valueOf);
}

export function renderHelmRelease(deployer: Deployer): Deployed {
  const { workspace, document, subject, spec } = deployer;
  workspace.checkFields(subject, 'spec.', spec, releaseFields);
  const { chart: own, values } = chartOf(deployer);
  // Unlike Helm, Flux replaces the chart's `values.yaml` with its `valuesFiles`.
  const defaults = values.shift();
  const chart = defaults === undefined ? own : { ...own, defaults };
  const flags =
    fieldAt(spec, 'install', 'disableSchemaValidation') === true ? ['--skip-schema-validation'] : [];
  let location = workspace.locate(document, ['spec', 'values']);
  for (const reference of listOf(spec['valuesFrom']).map(mapOf)) {
    const { kind, name, valuesKey = 'values.yaml', targetPath, optional, literal } = reference;
    workspace.checkFields(
      subject,
      'spec.valuesFrom.',
      reference,
      'kind name valuesKey targetPath optional literal',
    );
    const source = find(deployer, reference);
    const [entries, key] = [entriesOf(source), textOf(valuesKey)];
    const text = entries.get(key);
    const missing = `${textOf(valuesKey)} of ${textOf(kind)} ${textOf(name)}, which is encrypted or not in the input`;
    if (entries.size > 0 && !entries.has(key) && optional !== true)
      workspace.reject(subject, `${textOf(kind)} ${textOf(name)} has no key ${key}`, 'correct valuesKey');
    else if (text === undefined && credentialName.test(textOf(targetPath)))
      workspace.lacks(subject, `is rendered without ${missing}`);
    // Unlike a password, unknown settings may change the workloads.
    else if (text === undefined && (entries.size === 0 || entries.has(key)))
      workspace.gap(
        { ...subject, kind: textOf(kind), name: textOf(name) },
        `HelmRelease ${subject.name} ${optional === true ? 'reads' : 'needs'} ${missing}`,
        false,
      );
    if (targetPath === undefined) values.push(text ?? '');
    else if (text !== undefined && literal === true)
      flags.push(`--set-string=${textOf(targetPath)}=${text.replaceAll(/[\\,{]/g, '\\$&')}`);
    else if (text !== undefined || optional !== true) {
      const quoted = /^(["'])(.*)\1$/s.exec(text ?? '"placeholder"')?.[2];
      flags.push(`--set${quoted === undefined ? '' : '-string'}=${textOf(targetPath)}=${quoted ?? text}`);
    }
    if (source !== undefined && kind === 'ConfigMap' && spec['values'] === undefined)
      location = workspace.locate(source, ['data', textOf(valuesKey)]);
  }
  values.push(JSON.stringify(spec['values'] ?? {}));
  const namespace = textOf(spec['targetNamespace']) || subject.namespace;
  const rendered = renderChart(
    workspace,
    chart,
    { release: releaseNameOf(subject, spec), namespace, values, flags },
    location,
  );
  const { minor, settings } = fluxOf(deployer);
  const isHelm3 = minor < 9 || settings.includes('UseHelm3Defaults=true');
  const strategy = spec['postRenderStrategy'] ?? (isHelm3 ? 'nohooks' : 'combined');
  let hooks: readonly Document[] = rendered.filter(
    ({ object }) => strategy !== 'combined' && hookEventsOf(object).length > 0,
  );
  let documents: readonly Document[] = rendered.filter((one) => !hooks.includes(one));
  for (const { kustomize: fields } of listOf(spec['postRenderers']).map(mapOf)) {
    workspace.checkFields(
      subject,
      'spec.postRenderers.kustomize.',
      fields,
      'patches patchesStrategicMerge images',
    );
    documents = postRender(workspace, documents, patchesOf(mapOf(fields)));
    if (strategy === 'separate') hooks = postRender(workspace, hooks, patchesOf(mapOf(fields)));
  }
  documents = documents.map((one) => withMetadata(one, mapOf(spec['commonMetadata'])));
  return {
    documents: [...documents, ...hooks].flatMap((one) => withEnabledEvents(one, spec)),
    namespace,
    location,
  };
}

function withEnabledEvents(hook: Document, spec: JsonMap): readonly Document[] {
  if (hookEventsOf(hook.object).length === 0) return [hook];
  const events = hookEventsOf(hook.object).filter(
    (event) => fieldAt(spec, event.replace(/^\w+-/, ''), 'disableHooks') !== true,
  );
  return events.length === 0
    ? []
    : [withMetadata(hook, { annotations: { 'helm.sh/hook': events.join(',') } })];
}

function releaseNameOf({ name }: Release, { releaseName, targetNamespace }: JsonMap): string {
  const full = textOf(releaseName) || [textOf(targetNamespace), name].filter((part) => part !== '').join('-');
  if (full.length <= releaseNameLengthMax) return full;
  return `${full.slice(0, 40)}-${createHash('sha256').update(full).digest('hex').slice(0, 12)}`;
}

/** Returns the chart of a HelmRelease, and the texts of its `valuesFiles`. */
function chartOf(deployer: Deployer): { readonly chart: Chart; readonly values: string[] } {
  const { workspace, subject, spec } = deployer;
  const remote = (name: string, version: unknown, url: unknown): Chart =>
    remoteChart(workspace, { name, version: String(version ?? ''), url: textOf(url) }, subject.location);
  const reference = mapOf(spec['chartRef']);
  if (reference['kind'] === 'ExternalArtifact')
    return { chart: { path: pathIn(deployer, reference, ''), isLocal: true }, values: [] };
  const fields = mapOf(fieldAt(spec, 'chart', 'spec') ?? specOf(find(deployer, reference)));
  const name = textOf(fields['chart'] ?? fields['url']);
  if (name === '')
    throw new Error(
      'it has neither a chart nor a chartRef to an object of the input; name the directory of the cluster',
    );
  if (reference['kind'] === 'OCIRepository') {
    const { semver, tag } = mapOf(fields['ref']);
    workspace.checkFields(
      subject,
      'chartRef.ref.',
      fields['ref'],
      tag === undefined ? 'semver tag' : 'semver tag digest',
    );
    const version = semver ?? textOf(tag).replace('latest', '').replace('_', '+');
    return { chart: remote(basename(name), version, dirname(name)), values: [] };
  }
  workspace.checkFields(
    subject,
    'spec.chart.spec.',
    fields,
    'chart version sourceRef valuesFile valuesFiles interval reconcileStrategy verify',
  );
  const source: JsonMap = { namespace: reference['namespace'], ...mapOf(fields['sourceRef']) };
  const { url } = specOf(find(deployer, source));
  const files = [fields['valuesFile'] ?? [], listOf(fields['valuesFiles'])].flat().map(textOf);
  if (source['kind'] === 'HelmRepository') {
    const chart = remote(name, fields['version'], url);
    return { chart, values: files.map((file) => fileOfChart(chart, file)) };
  }
  if (url !== undefined && source['name'] !== 'flux-system' && !workspace.isOwn(subject, textOf(url), name)) {
    const chart = remote(basename(join(urlKey(textOf(url)), name)), '', '');
    return { chart, values: files.map((file) => fileOfChart(chart, relative(name, file))) };
  }
  const chart = { path: pathIn(deployer, source, name), isLocal: true };
  return {
    chart,
    values: files.map((file) => workspace.readText('/', pathIn(deployer, source, file))),
  };
}
