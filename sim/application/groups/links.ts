/** The ways in which one object of an input can affect another. */

import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { storageClassOf } from '../../../src/api/kinds/volumes.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { hostPortsOf } from '../../../src/api/pods/host-ports.ts';
import { allowsManyNodes } from '../../../src/api/storage/binding.ts';
import { backendsOf } from '../../checks/availability/ingress-backends.ts';
import { isChaosObject } from '../../manifests/chaos/experiment.ts';
import { isPodIdentity } from '../../cluster/containers/pod-ports.ts';
import { webhooksOf } from '../../manifests/adapt.ts';
import { fieldAt, stringsAt } from '../../manifests/fields.ts';
import { identityOf, type Manifest } from '../../manifests/manifest.ts';
import { stringsIn } from '../../manifests/placeholders.ts';
import { specOf, type Workload } from '../../manifests/workloads.ts';
import { isLazy, type Call } from '../../cluster/traffic/dependencies.ts';
import type { ContainerFacts } from '../container-facts.ts';
import { portUsesIn } from '../guesses/custom-routes.ts';
import { omittedPullSecret } from '../guesses/registries.ts';
import { type Part } from './parts.ts';

/**
 * - `joins`: the two are never separated.
 * - `needs`: a group with `from` also has `to`, which other groups may have too.
 * - `calls`: like `needs`, but `from` starts without `to`, so a copy of `from` can do without it.
 * - `names`: the Service `to` has to exist, but its pods do not.
 */
export interface Link {
  readonly type: 'joins' | 'needs' | 'calls' | 'names';
  readonly from: Part;
  readonly to: Part;
}

/** Kinds that apply to every pod of their namespace, or of the cluster. */
const ambientKinds = /^(?:LimitRange|ReferenceGrant|CSIDriver|ResourceSlice|\w+AdmissionPolicy(?:Binding)?)$/;
/** Kinds that other objects refer to by name. */
const namedKinds = /^(?:ConfigMap|Secret|ServiceAccount|(?:Cluster)?Role|Gateway|ResourceClaim\w*|\w+Class)$/;
const nameFields = /name$|^serviceAccount$|storage-class$/i;
/** A setting of a ConfigMap or Secret that more workloads read is general, and says little about any of them. */
const readersMax = 8;

/** `containers` has those of all versions. */
export function linksOf(parts: readonly Part[], containers: readonly ContainerFacts[]): readonly Link[] {
  return new LinkFinder(parts, containers).links;
}

class LinkFinder {
  readonly links: Link[] = [];
  readonly #parts: readonly Part[];
  readonly #workloads: readonly Part[];
  readonly #byName: ReadonlyMap<string, readonly Part[]>;
  /** The texts of the settings whose addresses link nothing. */
  readonly #general: ReadonlySet<string>;

  constructor(parts: readonly Part[], containers: readonly ContainerFacts[]) {
    this.#parts = parts;
    this.#workloads = parts.filter(({ workloads }) => workloads.length > 0);
    this.#byName = Map.groupBy(parts, ({ name }) => name);
    // A policy may block a call, which only a group with both sides shows.
    this.#general = generalSettings(parts.some(({ kind }) => kind === 'NetworkPolicy') ? [] : containers);
    const byWorkload = Map.groupBy(containers, ({ workload }) => workload);
    const credentials = parts
      .filter(
        ({ kind, objects }) =>
          kind === 'ServiceAccount' || mapOf(objects[0])['type'] === 'kubernetes.io/dockerconfigjson',
      )
      .flatMap(({ manifests }) => manifests);
    for (const part of parts) {
      this.#linkNames(part);
      for (const manifest of part.manifests) this.#linkKind(part, manifest);
      for (const workload of part.workloads) this.#linkPods(part, workload);
      const own = part.workloads.flatMap((one) => byWorkload.get(one) ?? []);
      this.#linkCalls(part, own);
      for (const name of own.flatMap((one) => omittedPullSecret(one, containers, credentials) ?? []))
        this.#add(part, 'needs', this.#named('Secret', name));
    }
  }

  #linkNames(part: Part): void {
    const { kind, namespace, objects, manifests } = part;
    const isCustom = manifests.every(({ resource }) => resource.isCustom === true);
    this.#add(part, 'needs', this.#named('Namespace', namespace));
    if (ambientKinds.test(kind)) this.#add(this.#selected(namespace, {}), 'needs', part);
    if (isChaosObject(objects[0]!)) {
      for (const name of [namespace, ...stringsIn(objects), ...this.#namespacesOfPods(objects[0]!)])
        this.#add(part, 'joins', this.#selected(name, {}));
    } else if (isCustom) {
      for (const use of objects.flatMap((one) => portUsesIn(fieldAt(one, 'spec'), namespace)))
        this.#add(this.#named('Service', use.service, use.namespace), 'needs', part);
      // Its operator may supply or control whatever it names.
      for (const name of new Set(stringsIn(objects)))
        this.#add(
          this.#named(/^(?!Namespace$)/, name, namespace).filter((one) => one.manifests.length > 0),
          'needs',
          part,
        );
    } else if (kind !== 'CustomResourceDefinition') {
      const contents = objects.map(({ metadata, ...rest }) => [metadata.annotations, rest]);
      for (const name of new Set(stringsAt(contents, nameFields)))
        this.#add(part, 'needs', this.#named(namedKinds, name, namespace));
    }
    for (const backend of objects.flatMap(backendsOf)) {
      const services = this.#named('Service', backend.name, backend.namespace);
      this.#add(services, 'needs', part);
      this.#add(part, 'names', services);
    }
  }

  /** An experiment can list its pods under the names of their namespaces. */
  #namespacesOfPods(value: unknown): readonly string[] {
    if (typeof value !== 'object' || value === null) return [];
    const nested = Object.values(value).flatMap((field) => this.#namespacesOfPods(field));
    return [...Object.keys(mapOf(fieldAt(value, 'selector', 'pods'))), ...nested];
  }

  #linkKind(part: Part, manifest: Manifest): void {
    const { kind, namespace, name } = part;
    const { object, resource, owners = [] } = manifest;
    const fields = mapOf(object);
    const spec = mapOf(fields['spec']);
    for (const owner of owners)
      this.#add(part, 'joins', this.#named(owner.resource.kind, owner.name, namespace));
    if (resource.isCustom === true)
      return this.#add(
        part,
        'needs',
        this.#named('CustomResourceDefinition', `${resource.resource}.${resource.group}`),
      );
    for (const webhook of webhooksOf(object)) this.#linkWebhook(part, webhook);
    if (fields['globalDefault'] === true || stringsAt(object.metadata, /is-default-class$/).includes('true'))
      this.#add(this.#workloads, 'needs', part);
    switch (kind) {
      case 'Service': {
        const labels = Object.entries(mapOf(spec['selector']));
        const matchLabels = Object.fromEntries(labels.filter(([key]) => !isPodIdentity(key)));
        if (Object.keys(matchLabels).length > 0)
          this.#add(part, 'joins', this.#selected(namespace, { matchLabels }));
        for (const [, pod] of labels.filter(([key]) => isPodIdentity(key)))
          this.#add(part, 'joins', this.#named('StatefulSet', textOf(pod).replace(/-\d+$/, ''), namespace));
        return;
      }
      case 'Endpoints':
      case 'EndpointSlice':
        return this.#add(
          part,
          'joins',
          this.#named('Service', object.metadata.labels?.['kubernetes.io/service-name'] ?? name, namespace),
        );
      case 'PodDisruptionBudget':
        return this.#add(part, 'joins', this.#selected(namespace, spec['selector']));
      case 'NetworkPolicy':
        return this.#add(this.#selected(namespace, spec['podSelector'] ?? {}), 'needs', part);
      case 'ResourceQuota':
        return this.#add(part, 'joins', this.#selected(namespace, {}));
      case 'HorizontalPodAutoscaler': {
        const target = mapOf(spec['scaleTargetRef']);
        return this.#add(part, 'joins', this.#named(textOf(target['kind']), target['name'], namespace));
      }
      case 'PersistentVolume':
        return this.#linkVolume(part, fields);
      case 'RoleBinding':
      case 'ClusterRoleBinding':
        for (const subject of listOf(fields['subjects']).map(mapOf))
          this.#add(
            this.#named('ServiceAccount', subject['name'], subject['namespace'] ?? namespace),
            'needs',
            part,
          );
        return;
      case 'Role':
      case 'ClusterRole':
        // The right to write the status of a custom resource marks a controller.
        for (const rule of listOf(fields['rules']))
          for (const status of stringsAt(rule, /^resources$/).filter((one) => one.endsWith('/status')))
            for (const group of stringsAt(rule, /^apiGroups$/))
              this.#add(
                part,
                'needs',
                this.#named('CustomResourceDefinition', status.replace('/status', `.${group}`)),
              );
    }
  }

  /** Claims compete for a volume of their class, unless one of them names it. */
  #linkVolume(part: Part, volume: JsonMap): void {
    const users = (matches: (claim: JsonMap) => boolean) =>
      this.#parts.filter((one) => claimsOf(one).some(matches));
    const volumeOf = ({ spec }: JsonMap): string => textOf(fieldAt(spec, 'volumeName'));
    const bound = users((claim) => volumeOf(claim) === part.name);
    const mayBind = (claim: JsonMap) =>
      volumeOf(claim) === '' && storageClassOf(claim) === storageClassOf(volume);
    this.#add(part, 'joins', bound.length > 0 ? bound : users(mayBind));
  }

  #linkWebhook(part: Part, { clientConfig, rules, failurePolicy, namespaceSelector }: JsonMap): void {
    const { name, namespace } = mapOf(fieldAt(clientConfig, 'service'));
    this.#add(part, 'joins', this.#named('Service', name, namespace));
    // A modelled webhook changes nothing, so it matters only if its outage rejects requests.
    if (failurePolicy === 'Ignore') return;
    const covers = (group: string, plural: string): boolean =>
      listOf(rules).some(
        (rule) =>
          stringsAt(rule, /^apiGroups$/).some((one) => one === '*' || one === group) &&
          stringsAt(rule, /^resources$/).some((one) => ['*', plural].includes(one.split('/')[0]!)),
      );
    const coversPods = covers('', 'pods') || covers('apps', 'replicasets');
    const callers = this.#parts.filter((one) => {
      const labels = {
        ...this.#named('Namespace', one.namespace)[0]?.objects[0]!.metadata.labels,
        'kubernetes.io/metadata.name': one.namespace ?? one.name,
      };
      return (
        matchesLabelSelector(mapOf(namespaceSelector), labels) &&
        ((coversPods && one.workloads.length > 0) ||
          one.manifests.some(({ resource }) => covers(resource.group, resource.resource)))
      );
    });
    this.#add(callers, 'needs', part);
  }

  #linkPods(part: Part, { kind, manifest, namespace, spec }: Workload): void {
    const { selector, serviceName, volumeClaimTemplates } = specOf(manifest);
    const { podAffinity, podAntiAffinity } = spec.affinity ?? {};
    this.#add(part, 'needs', this.#named('ServiceAccount', 'default', namespace));
    this.#add(part, 'joins', this.#named('Service', serviceName, namespace));
    this.#add(
      part,
      'joins',
      this.#selected(namespace, kind === 'ReplicationController' ? { matchLabels: selector } : selector),
    );
    for (const name of stringsAt(spec.volumes, /^claimName$/))
      for (const claim of this.#named('PersistentVolumeClaim', name, namespace))
        this.#add(part, claim.manifests.map(specOf).every(allowsManyNodes) ? 'needs' : 'joins', claim);
    for (const name of stringsAt(volumeClaimTemplates, /^name$/))
      this.#add(
        part,
        'joins',
        this.#parts.filter(
          (one) => one.namespace === namespace && one.name.startsWith(`${name}-${part.name}-`),
        ),
      );
    for (const affinity of [podAffinity, podAntiAffinity])
      for (const term of affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []) {
        const isLocal = (term.namespaces ?? term.namespaceSelector) === undefined;
        this.#add(part, 'joins', this.#selected(isLocal ? namespace : undefined, term.labelSelector));
      }
    for (const { labelSelector, whenUnsatisfiable, matchLabelKeys } of spec.topologySpreadConstraints ?? [])
      if (whenUnsatisfiable === 'DoNotSchedule' && matchLabelKeys?.includes('pod-template-hash') !== true)
        this.#add(part, 'joins', this.#selected(namespace, labelSelector));
    for (const { port } of hostPortsOf(spec)) {
      const usesPort = (other: Workload) => hostPortsOf(other.spec).some((one) => one.port === port);
      this.#add(
        part,
        'joins',
        this.#workloads.filter(({ workloads }) => workloads.some(usesPort)),
      );
    }
  }

  #linkCalls(part: Part, containers: readonly ContainerFacts[]): void {
    const isOptional = containers.every(
      ({ stated, calls }) => stated['depends-on'] === undefined && calls.every(isLazy),
    );
    for (const { container, calls, references } of containers) {
      const isSpecific = ({ source }: Call): boolean =>
        !isOptional ||
        !references.some((one) => one.source === source && this.#general.has(one.setting.text));
      const misspelt = references.flatMap(({ similar, ignored }) =>
        ignored === undefined ? (similar ?? []) : [],
      );
      const callees = [
        ...calls.filter(isSpecific).map(({ service, namespace = part.namespace }) => [service, namespace]),
        ...misspelt.map((service) => [service, part.namespace]),
      ];
      for (const [service, namespace] of callees) {
        // A Service of that name in another namespace explains why the call fails.
        const [callee] = [...this.#named('Service', service, namespace), ...this.#named('Service', service)];
        this.#add(part, isOptional ? 'calls' : 'needs', callee ?? []);
      }
      // A container may wait for a Job, as with `kubectl wait`.
      for (const word of stringsIn([container.command, container.args]).flatMap((text) =>
        text.split(/[^\w.-]+/),
      ))
        this.#add(part, 'needs', this.#named('Job', word, part.namespace));
    }
  }

  /** Without `namespace`, it searches all namespaces. */
  #named(kind: string | RegExp, name: unknown, namespace?: unknown): readonly Part[] {
    return (this.#byName.get(textOf(name)) ?? []).filter(
      (one) =>
        (typeof kind === 'string' ? one.kind === kind : kind.test(one.kind)) &&
        (namespace === undefined || (one.namespace ?? namespace) === namespace),
    );
  }

  /** Returns the workloads whose pods match a selector. Without `namespace`, it searches all namespaces. */
  #selected(namespace: string | undefined, selector: unknown): readonly Part[] {
    if (selector === undefined) return [];
    return this.#workloads.filter(
      (one) =>
        (namespace ?? one.namespace) === one.namespace &&
        one.workloads.some(({ labels }) => matchesLabelSelector(mapOf(selector), labels)),
    );
  }

  #add(sources: Part | readonly Part[], type: Link['type'], targets: Part | readonly Part[]): void {
    for (const from of [sources].flat())
      for (const to of [targets].flat()) this.links.push({ type, from, to });
  }
}

function generalSettings(containers: readonly ContainerFacts[]): ReadonlySet<string> {
  const uses = containers.flatMap(({ workload, container, references }) =>
    references
      .filter(
        ({ host }) =>
          !stringsIn([container.command, container.args, stringsAt(container.env, /^value$/)]).some((own) =>
            own.includes(host),
          ),
      )
      .map(({ setting }) => ({ text: setting.text, reader: identityOf(workload.manifest) })),
  );
  return new Set(
    [...Map.groupBy(uses, ({ text }) => text)].flatMap(([text, all]) =>
      new Set(all.map(({ reader }) => reader)).size > readersMax ? text : [],
    ),
  );
}

function claimsOf({ kind, objects }: Part): readonly JsonMap[] {
  const all = objects.map(mapOf);
  return kind === 'PersistentVolumeClaim'
    ? all
    : all.flatMap(({ spec }) => listOf(fieldAt(spec, 'volumeClaimTemplates')).map(mapOf));
}
