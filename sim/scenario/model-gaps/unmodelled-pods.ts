/** Recognizes the pods on which a real cluster relies, but a simulated one does not. */

import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { PodSpec } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { isIngressController } from '../../checks/availability/ingress-controllers.ts';
import { workloadId, type Behaviour, type PodLike } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { webhooksOf } from '../../manifests/adapt.ts';
import { fieldAt, stringsAt } from '../../manifests/fields.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import type { ObjectCatalog } from '../../manifests/object-catalog.ts';
import { stringsIn } from '../../manifests/placeholders.ts';
import { annotationsOf, labelsOf, podTemplateOf } from '../../manifests/pod-templates.ts';
import { nodeAutoscalers } from '../../cluster/pools/pod-rules.ts';
import { dnsService } from '../../cluster/traffic/dns-pods.ts';
import type { RawScenario } from '../raw-scenario.ts';

export interface Model {
  readonly raw: RawScenario;
  readonly catalog: ObjectCatalog;
}

const dnsServers = /\b(?:coredns|kube-dns)\b/;
/** The fields in which volumes and StorageClasses have the address of their server. */
const volumeServerFields = /^(?:server|source|targetPortal|portals|monitors|endpoints)$/;

/** What an add-on provides, by a pattern for the name of its workload or its first image. */
const addOns: readonly (readonly [RegExp, string])[] = [
  [
    /\b(?:cni|calico|canal|cilium|flannel|weave-(?:net|kube)|aws-node|antrea|kube-router|kindnetd?|multus|ovnkube)\b/,
    'the pod network',
  ],
  [/\bkube-proxy\b/, 'the routing of Services'],
  [/\b(?:node-?local-?dns|dns-node-cache|dnsmasq|external-dns)\b/, 'DNS'],
  [
    /\b(?:ingress-(?:nginx|controller)|nginx-ingress|traefik|skipper|contour|metallb|kube-vip|load-balancer-controller)\b/,
    'ingress traffic',
  ],
  [/\b(?:istiod?|linkerd)\b/, 'traffic between pods'],
  [/\b(?:csi|longhorn|rook)\b/, 'storage'],
  [nodeAutoscalers, 'autoscaling'],
  [/\b(?:metrics-server|keda)\b/, 'autoscaling'],
  [/\b(?:kube2iam|kiam|cert-manager)\b/, 'the issuing of credentials'],
  [/\b(?:kube-(?:apiserver|scheduler|controller-manager)|konnectivity)\b/, 'the control plane'],
];

/** Returns why the failure of a workload or Service has no simulated effect on others, although it has a real one. */
export function unmodelledRoleOf(manifest: Manifest, model: Model): string | undefined {
  const { raw, catalog } = model;
  const pod = podOf(manifest);
  const services = servicesOf(catalog.versions).filter((one) =>
    pod === undefined ? titleOf(one) === titleOf(manifest.object) : selects(one, pod),
  );
  const names = services.map(({ metadata }) => metadata.name);
  const caller = names.length === 0 ? undefined : unmodelledCallerOf(names, catalog);
  if (caller !== undefined && raw.controllers === undefined) return `${caller} never calls it`;
  const isOnPath = raw.workload?.service?.some((target) => isIngressController(manifest.object, target));
  if (isOnPath === true || isObserved(names, pod, raw)) return undefined;
  const hosts = new Set(services.flatMap(({ metadata, spec }) => [metadata.name, spec.clusterIP]));
  const mounter = catalog.versions.find(({ object }) =>
    stringsAt([fieldAt(object, 'spec'), fieldAt(object, 'parameters')], volumeServerFields).some((text) =>
      hosts.has(/^\/*([\d.]{7,}|[\w-]+)/.exec(text)?.[1]),
    ),
  );
  if (mounter !== undefined)
    return `it serves a volume of ${titleOf(mounter.object)}, which is a local directory here; name its Service in \`depends-on\``;
  const title = `${manifest.object.metadata.name} ${pod?.spec.containers[0]?.image ?? ''}`;
  if (
    services.some(
      ({ metadata }) => metadata.name === dnsService.name && metadata.namespace === dnsService.namespace,
    )
  ) {
    const hasClients =
      raw.cluster.infer === true || raw.behaviours?.some((one) => 'depends-on' in one) === true;
    return hasClients
      ? undefined
      : 'no container looks up names; give one the behaviour `depends-on: [{dns: true}]`';
  }
  if (pod === undefined || (raw.cluster.pools !== undefined && nodeAutoscalers.test(title))) return undefined;
  if (dnsServers.test(title))
    return 'lookups go only to the pods of a Service kube-dns in kube-system; add it to `objects`';
  const [, role] = addOns.find(([pattern]) => pattern.test(title)) ?? [];
  return (
    role &&
    `${role} does not depend on its pods; inject the consequence as a fault, or name their Service in \`depends-on\``
  );
}

/** Returns the APIService or webhook that would call one of the Services on a real cluster, but does not here. */
function unmodelledCallerOf(
  services: readonly string[],
  { sources, versions }: ObjectCatalog,
): string | undefined {
  const names = (config: unknown): boolean => services.includes(String(fieldAt(config, 'service', 'name')));
  const caller = sources.flat().find((object) => {
    if (object.kind === 'APIService') return names(fieldAt(object, 'spec'));
    if (!webhooksOf(object).some((webhook) => names(webhook['clientConfig']))) return false;
    const applied = versions.findLast((one) => titleOf(one.object) === titleOf(object))?.object ?? object;
    return !webhooksOf(applied).some((one) => names(one['clientConfig']) && listOf(one['rules']).length > 0);
  });
  return caller && titleOf(caller);
}

/** Reports whether the scenario calls the pods' Services, or tests the pods themselves instead of their clients. */
function isObserved(services: readonly string[], pod: PodLike | undefined, raw: RawScenario): boolean {
  const { workload = {}, behaviours = [], expect } = raw;
  const called = stringsIn([workload.service, behaviours.map((one) => one['depends-on'])]);
  if (services.some((name) => called.includes(name))) return true;
  const expected = JSON.stringify(expect).split(/[^\w-]+/);
  const isExpected = Object.values(pod?.metadata?.labels ?? {}).some((value) => expected.includes(value));
  return isExpected && workload.service === undefined;
}

export function servicesOf(versions: readonly Manifest[]): readonly Service[] {
  return versions
    .filter((one) => one.resource.kind === 'Service' && 'spec' in one.object)
    .map(
      (one) =>
        ({ ...one.object, metadata: { ...one.object.metadata, namespace: namespaceOf(one) } }) as Service,
    );
}

export function podOf(manifest: Manifest): PodLike | undefined {
  const template = podTemplateOf(manifest);
  if (template === undefined) return undefined;
  return {
    metadata: {
      namespace: namespaceOf(manifest) ?? 'default',
      labels: labelsOf(template),
      annotations: annotationsOf(template),
    },
    workload: workloadId(manifest.object),
    // A patch of an object that no manifest defines has only the patched fields.
    spec: { containers: [], ...mapOf(template['spec']) } as PodSpec,
  };
}

/** Reports whether a behaviour can make its containers fail. */
export function isFaulty({ exit = 'never', fail, memory, uses }: Behaviour): boolean {
  return exit !== 'never' || (fail ?? memory ?? uses) !== undefined;
}
