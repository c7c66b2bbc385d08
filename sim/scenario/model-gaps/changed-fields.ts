/**
 * Compares two versions of an object, and returns the changed fields that simulated-fields.ts does not cover.
 *
 * Invariant: a field of a pod is left out only if it is listed there, or if a behaviour states its consequence.
 */

import { mapOf } from '../../../src/api/formats/json.ts';
import { mustParseQuantity, quantityValue } from '../../../src/api/formats/quantity.ts';
import { allContainers, isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import {
  appliedEntries,
  matchesImage,
  probeKinds,
  repositoryOf,
  type Behaviour,
  type PodLike,
} from '../../cluster/containers/behaviour.ts';
import { commandOutcome, isFollowed } from '../../cluster/containers/command-outcome.ts';
import { settingsOf, type FindConfig } from '../../cluster/containers/container-settings.ts';
import {
  declaredPorts,
  handlerPorts,
  lastingContainers,
  selects,
  targetPorts,
} from '../../cluster/containers/pod-ports.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { referencesIn, stringsIn } from '../../manifests/placeholders.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import {
  changedAssumptions,
  changedKeys,
  descriptiveName,
  inertAnnotation,
  keyedBy,
  unlistedChanges,
} from './simulated-fields.ts';
import { podOf, servicesOf, type Model } from './unmodelled-pods.ts';

/** `earlier` has the versions of all objects before the step. */
export function unsimulatedFields(
  manifest: Manifest,
  previous: Manifest | undefined,
  earlier: readonly Manifest[],
  model: Model,
): readonly string[] {
  const pod = podOf(manifest);
  if (pod === undefined)
    return previous === undefined
      ? []
      : [...objectFields(previous, manifest), ...guessedPorts(previous, manifest, model)];
  // A new workload behind an existing Service is another version of the workload that serves it.
  const services = servicesOf(earlier).filter((one) => selects(one, pod));
  const base = previous ?? earlier.findLast((one) => services.some((s) => selects(s, podOf(one) ?? {})));
  if (base === undefined) return earlier.some(podOf) ? neighbourFields(pod, model) : [];
  return podFields(withDefaults(base), withDefaults(manifest), earlier, model);
}

/** A patched object has its defaults, and an applied one does not. */
function withDefaults(manifest: Manifest): Manifest {
  return { ...manifest, object: manifest.resource.strategy.applyDefaults(manifest.object as ApiObject) };
}

/** A pod has defaults that its template lacks. */
function specOf({ spec }: PodLike): unknown {
  return { enableServiceLinks: true, ...spec };
}

function objectFields(previous: Manifest, manifest: Manifest): readonly string[] {
  const [old, next] = [mapOf(withDefaults(previous).object), mapOf(withDefaults(manifest).object)];
  const { kind } = manifest.object;
  if (manifest.resource.isCustom === true) return [];
  if (kind === 'Namespace') return metadataFields(old, next).filter((field) => field.includes('inject'));
  if (kind === 'ServiceAccount') return [...unlistedChanges(kind, old, next), ...metadataFields(old, next)];
  if (kind === 'PersistentVolume' || kind === 'Node')
    return unlistedChanges(`${kind}Spec`, old['spec'], next['spec']);
  if (kind !== 'Service') return [];
  const { externalName = '.svc' } = mapOf(next['spec']);
  return [
    ...changedAssumptions(withDefaults(previous).object, withDefaults(manifest).object),
    ...changedKeys(old['spec'], next['spec']).filter(
      (field) => field === 'externalName' && !/\.svc\b/.test(String(externalName)),
    ),
  ];
}

/** Pods that state no port listen wherever their Service sends requests, so they would follow it to a wrong port. */
function guessedPorts(previous: Manifest, manifest: Manifest, { raw, catalog }: Model): readonly string[] {
  const [old, service] = servicesOf([previous, manifest]);
  if (old === undefined || service === undefined) return [];
  const isMoved = targetPorts(old).some((port) => !targetPorts(service).includes(port));
  const statesNoPort = (pod: PodLike): boolean =>
    lastingContainers(pod).every(
      (one) =>
        declaredPorts(one).length === 0 &&
        !runsProgram(one, raw) &&
        appliedEntries(raw.behaviours ?? [], pod, one).every(({ port }) => port === undefined),
    );
  const pods = catalog.versions.flatMap((one) => podOf(one) ?? []).filter((pod) => selects(service, pod));
  return isMoved && pods.some(statesNoPort) ? ['targetPort'] : [];
}

function metadataFields(old: unknown, next: unknown): readonly string[] {
  const changed = (field: string): readonly string[] =>
    changedKeys(fieldAt(old, 'metadata', field), fieldAt(next, 'metadata', field));
  return [
    ...changed('annotations').filter((key) => !inertAnnotation.test(key) && !descriptiveName.test(key)),
    ...changed('labels').filter((key) => /\binject/.test(key)),
  ].map((key) => `metadata ${key}`);
}

/** A new workload affects the others through its access to the host, and through a command that is not a server's. */
function neighbourFields(pod: PodLike, { raw }: Model): readonly string[] {
  return allContainers(pod.spec).flatMap((one) => {
    if (runsProgram(one, raw) || appliedEntries(raw.behaviours ?? [], pod, one).length > 0) return [];
    if (one.securityContext?.privileged === true) return `securityContext of container ${one.name}`;
    const isServer = (one.ports ?? one.readinessProbe) !== undefined;
    return isServer || commandOf(one).length === 0 || isFollowed(commandOf(one))
      ? []
      : `command of container ${one.name}`;
  });
}

function podFields(base: Manifest, manifest: Manifest, earlier: readonly Manifest[], model: Model) {
  const { raw, catalog } = model;
  const [old, pod] = [podOf(base)!, podOf(manifest)!];
  const find = finderOf(catalog.versions);
  // The kubelet does not start a pod that lacks a ConfigMap or Secret, whatever else has changed.
  const isBlocked = referencesIn(pod.spec).some(
    ({ resource, name }) => find(resource.kind as 'Secret', namespaceOf(manifest)!, name) === undefined,
  );
  if (isBlocked) return [];
  const entriesOf = (of: PodLike): readonly Behaviour[] =>
    allContainers(of.spec).flatMap((one) => appliedEntries(raw.behaviours ?? [], of, one));
  const [oldEntries, entries] = [entriesOf(old), entriesOf(pod)];
  if (entries.some((one) => statesFailure(one) || !oldEntries.includes(one))) return [];
  const calls = stringsIn(entries.map((one) => one['depends-on']));
  const looksUpNames = raw.cluster.infer === true || entries.some((one) => one['depends-on']?.length);
  const [oldVolumes, volumes] = [keyedBy('name', old.spec.volumes), keyedBy('name', pod.spec.volumes)];
  const claimOf = (volume: unknown): unknown => fieldAt(volume, 'persistentVolumeClaim', 'claimName');
  const containers = allContainers(pod.spec);
  // Admission rejects a missing account, but nothing here needs the permissions of the old one.
  const hadAccount = (old.spec.serviceAccountName ?? 'default') !== 'default';
  return [
    ...metadataFields(podTemplateOf(base), podTemplateOf(manifest)),
    ...unlistedChanges('PodSpec', specOf(old), specOf(pod)).filter((field) =>
      field.startsWith('serviceAccount')
        ? field === 'serviceAccountName' && hadAccount
        : field !== 'dnsPolicy' || !looksUpNames,
    ),
    ...changedKeys(oldVolumes, volumes)
      .filter(
        (name) =>
          unlistedChanges('Volume', oldVolumes[name], volumes[name]).length > 0 ||
          (claimOf(oldVolumes[name]) ?? claimOf(volumes[name])) !== claimOf(volumes[name]),
      )
      .map((name) => `volume ${name}`),
    ...allContainers(old.spec)
      .filter(({ name }) => !calls.includes(name) && !containers.some((one) => one.name === name))
      .filter(() => base.object.metadata.name === manifest.object.metadata.name)
      .map(({ name }) => `removal of container ${name}`),
    ...containers
      .filter((one) => !runsProgram(one, raw))
      .flatMap((container) => {
        const before = allContainers(old.spec).find(({ name }) => name === container.name);
        const fields = [
          ...containerFields(before, container, pod, entries, model),
          ...(before === undefined ? [] : changedSettings([old, before], [pod, container], earlier, model)),
        ];
        return fields.map((field) => `${field} of container ${container.name}`);
      }),
  ];
}

function containerFields(
  before: Container | undefined,
  container: Container,
  pod: PodLike,
  entries: readonly Behaviour[],
  { catalog }: Model,
): readonly string[] {
  const command = commandOf(container);
  const isTask = pod.spec.containers.includes(container)
    ? (pod.spec.restartPolicy ?? 'Always') !== 'Always'
    : !isSidecar(container);
  // The command of a server or sidecar is not read, so it has its real effect only if it keeps running.
  if (before === undefined) {
    const keepsRunning = command.length === 0 || commandOutcome(command, {}).millis === Infinity;
    return (isTask ? isFollowed(command) : keepsRunning) ? [] : ['command'];
  }
  const isRead = (field: string): boolean =>
    isTask && /^(?:command|args)$/.test(field) && isFollowed(command);
  const oldMounts = keyedBy('mountPath', before.volumeMounts);
  const mounts = changedKeys(oldMounts, keyedBy('mountPath', container.volumeMounts));
  // Without `port`, a container listens wherever its probes and Services expect it to.
  const statesPorts = entries.some(({ port }) => port !== undefined);
  const declared = declaredPorts(container);
  const targets = servicesOf(catalog.versions)
    .filter((one) => selects(one, pod))
    .flatMap(({ spec }) => (spec.ports ?? []).map(({ port, targetPort = port }) => targetPort));
  const closesPort = declaredPorts(before).some((port) => targets.includes(port) && !declared.includes(port));
  const known = new Set([...declared, ...handlerPorts(before), ...targets]);
  const probesOtherPort = declared.length > 0 && handlerPorts(container).some((port) => !known.has(port));
  // A simulated container passes a probe whatever it requests.
  const requestOf = (probe: unknown): string =>
    stringsIn(
      unlistedChanges('Probe', {}, probe).map((field) => ({ ...mapOf(fieldAt(probe, field)), port: 0 })),
    ).join();
  const probeFields = probeKinds.map((kind) => `${kind}Probe` as const);
  const answered = new Set(['', ...probeFields.map((field) => requestOf(before[field]))]);
  const probes = probeFields.filter((field) => !answered.has(requestOf(container[field])));
  // A simulated hook succeeds too, and a failure of this one kills the container.
  const hasNewHook =
    container.lifecycle?.postStart !== undefined &&
    changedKeys(before.lifecycle, container.lifecycle).includes('postStart');
  return [
    ...unlistedChanges('Container', before, container).filter((field) => !isRead(field)),
    ...(repositoryOf(before.image) === repositoryOf(container.image) ? [] : ['image name']),
    ...mounts.filter((path) => path in oldMounts).map((path) => `mount ${path}`),
    ...(!statesPorts && (closesPort || probesOtherPort) ? ['port'] : []),
    ...(lowersMemory(before, container) && !entries.some((one) => 'memory' in one) ? ['memory limit'] : []),
    ...probes.map((field) => `${field} request`),
    ...(hasNewHook ? ['postStart hook'] : []),
  ];
}

/** A container without the behaviour `memory` fits in any limit. A first limit is suspect below 32 MiB. */
function lowersMemory(before: Container, after: Container): boolean {
  const bytesOf = ({ resources }: Container, otherwise: string): number =>
    quantityValue(mustParseQuantity(String(resources?.limits?.['memory'] ?? otherwise)));
  return bytesOf(after, '1Pi') < bytesOf(before, '32Mi');
}

type Version = readonly [PodLike, Container];

/** Returns the variables and files whose values change, wherever they come from, and the new literal variables. */
function changedSettings(before: Version, after: Version, earlier: readonly Manifest[], model: Model) {
  const { raw, catalog } = model;
  const settings = ([pod, container]: Version, find: FindConfig) =>
    settingsOf(pod, { ...container, command: [], args: [] }, find);
  const [old, next] = [settings(before, finderOf(earlier)), settings(after, finderOf(catalog.versions))];
  const lost = old.filter(({ text }) => !next.some((one) => one.text === text));
  const literals = new Set(
    (after[1].env ?? []).flatMap(({ name, valueFrom }) => (valueFrom ? [] : `env ${name}`)),
  );
  const added = next
    .filter(({ source }) => literals.has(source))
    .filter(({ text }) => !old.some((one) => one.text === text));
  const readsAddresses =
    raw.cluster.infer === true ||
    stringsIn(appliedEntries(raw.behaviours ?? [], ...after)).includes('configured');
  const names = new Set(servicesOf(catalog.versions).map(({ metadata }) => metadata.name));
  const namesService = (source: string): boolean =>
    next.some((one) => one.source === source && one.text.split(/[^\w-]+/).some((word) => names.has(word)));
  return [...new Set([...lost, ...added].map(({ source }) => source))].filter(
    (source) =>
      !descriptiveName.test(source.replace(/^env /, '')) && !(readsAddresses && namesService(source)),
  );
}

function finderOf(versions: readonly Manifest[]): FindConfig {
  return (kind, namespace, name) =>
    versions.findLast(
      (one) =>
        one.object.kind === kind && one.object.metadata.name === name && namespaceOf(one) === namespace,
    )?.object;
}

/** A constant use of resources describes every version of a container, so it states no consequence. */
function statesFailure({ exit = 'never', fail, memory, cpu, uses = {} }: Behaviour): boolean {
  const hasSteps = [memory, cpu, ...Object.values(uses)].some(Array.isArray);
  return exit !== 'never' || fail !== undefined || memory === 'heap' || hasSteps;
}

function runsProgram({ image = '' }: Container, { controllers = [] }: Model['raw']): boolean {
  return controllers.some((one) => one.image !== undefined && matchesImage(one.image, image));
}

function commandOf({ command = [], args = [] }: Container): readonly string[] {
  return [...command, ...args];
}
