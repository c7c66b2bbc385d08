/** Patches for the route of a request: Services, Ingresses, DNS, NetworkPolicies and webhooks. */

import { mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { specOf, type Workload } from '../../manifests/workloads.ts';
import { servicesIn } from '../container-facts.ts';
import { portNumber } from '../guesses/trait.ts';
import type { TestPlan } from '../plan-application.ts';
import { append, itemsAt, open } from './draft.ts';
import { nameOf, onlyIf, podPatch, workloadNamed, type Patch, type Patches } from './patch.ts';

const namespaceLabel = 'kubernetes.io/metadata.name';

function selectorOf({ manifest, labels }: Workload): JsonMap {
  return mapOf(fieldAt(specOf(manifest), 'selector', 'matchLabels') ?? labels);
}

function setSpec(kind: string, field: string, value: string | boolean): Patch {
  return ({ object }) => {
    if (object['kind'] !== kind) return undefined;
    open(object, 'spec')[field] = value;
    return `set ${field}: ${value}`;
  };
}

/** Returns the port of a list such as "8080 (http)" if it has only one, because a run cannot distinguish them. */
function onlyPort(list: unknown): number | undefined {
  const [first, ...others] = textOf(list).match(/(?<![\w-])\d+(?![\w-])/g) ?? [];
  return first === undefined || others.length > 0 ? undefined : Number(first);
}

const correctTargetPort: Patch<'port' | 'declared'> = ({ object, finding: { details } }) => {
  const entry = itemsAt(object, 'spec', 'ports').find(({ port }) => port === details.port);
  const port = onlyPort(details.declared);
  if (entry === undefined || port === undefined) return undefined;
  entry['targetPort'] = port;
  return `set targetPort: ${port}`;
};

const correctSelector: Patch = ({ object, finding: { details, culprit }, plan }) => {
  const neighbours = plan.workloads.filter(({ namespace }) => namespace === culprit?.namespace);
  const intended =
    workloadNamed(details.intended, plan) ??
    neighbours.find((one) => neighbours.length === 1 || nameOf(one) === culprit?.name);
  if (intended === undefined || object['kind'] !== 'Service') return undefined;
  open(object, 'spec')['selector'] = selectorOf(intended);
  return `use the selector of ${intended.kind} ${nameOf(intended)}`;
};

const correctBackend: Patch = ({ object, finding: { details } }) => {
  const number = onlyPort(details.ports);
  if (number === undefined) return undefined;
  const paths = itemsAt(object, 'spec', 'rules').flatMap((rule) => itemsAt(rule, 'http', 'paths'));
  for (const backend of [fieldAt(object, 'spec', 'defaultBackend'), ...paths.map((path) => path['backend'])])
    if (fieldAt(backend, 'service', 'name') === details.service)
      open(mapOf(backend), 'service')['port'] = { number };
  for (const ref of itemsAt(object, 'spec', 'rules').flatMap((rule) => itemsAt(rule, 'backendRefs')))
    if (ref['name'] === details.service) ref['port'] = number;
  return `route to port ${number} of the Service`;
};

/** A client outside the manifests is only assumed. For it, only a rule that names the Service's port is corrected. */
const allowConnection: Patch<'direction' | 'port' | 'from' | 'to'> = ({
  object,
  finding: { details },
  plan,
}) => {
  const [list, side] =
    details.direction === 'Egress' ? (['egress', 'to'] as const) : (['ingress', 'from'] as const);
  const workload = workloadNamed(details[side], plan);
  if (workload === undefined) {
    const mistaken = servicePortsFor(workloadNamed(details.to, plan), details.port, plan);
    const rule = itemsAt(object, 'spec', list).find((one) =>
      itemsAt(one, 'ports').some(({ port }) => mistaken.includes(port)),
    );
    if (rule !== undefined) append(rule, 'ports', { port: details.port });
    return rule && `add port ${details.port} to the ${list} rule`;
  }
  const peer = {
    namespaceSelector: { matchLabels: { [namespaceLabel]: workload.namespace } },
    podSelector: { matchLabels: selectorOf(workload) },
  };
  append(open(object, 'spec'), list, { [side]: [peer], ports: [{ port: details.port }] });
  return `allow ${list} on port ${details.port} ${side} ${nameOf(workload)}`;
};

/** Returns the ports of the Services that lead to a port of the server's pods. */
function servicePortsFor(server: Workload | undefined, podPort: unknown, plan: TestPlan): readonly unknown[] {
  if (server === undefined) return [];
  return servicesIn(plan.manifests)
    .flatMap((service) => (selects(service, { metadata: server }) ? (service.spec.ports ?? []) : []))
    .flatMap(({ port, targetPort = port }) => (portNumber(server, targetPort) === podPort ? port : []));
}

const allowDns: Patch = ({ object }) => {
  append(open(object, 'spec'), 'egress', {
    to: [{ namespaceSelector: { matchLabels: { [namespaceLabel]: 'kube-system' } } }],
    ports: ['UDP', 'TCP'].map((protocol) => ({ port: 53, protocol })),
  });
  return 'allow egress to kube-system on port 53';
};

const useClusterDns = podPatch<'dnsPolicy'>(({ pod, finding: { details } }) => {
  pod['dnsPolicy'] = details.dnsPolicy;
  return `set dnsPolicy: ${details.dnsPolicy}`;
});

const qualifyName = podPatch<'service' | 'host'>(({ pod, finding: { details } }) => {
  // A Service's name is a DNS label, so it needs no escaping. A bare word may be a user or a database instead.
  const host = new RegExp(`(?<=//|@)${details.service}(?=(?::\\d+)?(?:/|$))|^${details.service}(?=:\\d+$)`);
  const variables = itemsAt(pod, 'containers')
    .flatMap((container) => itemsAt(container, 'env'))
    .filter(({ value }) => host.test(textOf(value)));
  for (const variable of variables) variable['value'] = textOf(variable['value']).replace(host, details.host);
  return variables.length === 0 ? undefined : `use the name ${details.host}`;
});

const exemptOwnPods: Patch = ({ object, plan }) => {
  const exempted = itemsAt(object, 'webhooks').filter((webhook) => {
    const { name, namespace } = mapOf(fieldAt(webhook, 'clientConfig', 'service'));
    const service = servicesIn(plan.manifests).find(
      ({ metadata }) => metadata.name === name && metadata.namespace === namespace,
    );
    if (service === undefined || webhook['failurePolicy'] === 'Ignore') return false;
    const others = plan.workloads.filter((workload) => !selects(service, { metadata: workload }));
    const [key, value] =
      Object.entries(service.spec.selector ?? {}).find(([label, own]) =>
        others.every(({ labels }) => labels[label] !== own),
      ) ?? [];
    if (key !== undefined)
      append(open(webhook, 'objectSelector'), 'matchExpressions', {
        key,
        operator: 'NotIn',
        values: [value],
      });
    return key !== undefined;
  });
  return exempted.length === 0
    ? undefined
    : "exempt the webhook's own pods with an objectSelector (any object with their label then bypasses it)";
};

const servesPort = 'that port serves these requests, and may be exposed to their clients';
const selector = onlyIf("exactly these pods are meant to get the Service's requests", correctSelector);
const joinsEarly =
  'members may start together, and clients of the Service tolerate members that are not ready';

export const routePatches: Patches<'route'> = {
  'target-port': [onlyIf(servesPort, correctTargetPort)],
  'no-pods': [selector],
  'selector-overlap': [selector],
  'ingress-backend': [onlyIf(servesPort, correctBackend)],
  'network-policy': [
    onlyIf('the policy is not meant to block this connection', allowConnection, 'loosens-policy'),
  ],
  'dns-blocked': [
    onlyIf(
      'all pods of the policy may resolve names, and DNS runs in kube-system',
      allowDns,
      'loosens-policy',
    ),
  ],
  'dns-policy': [onlyIf("the pod need not resolve names while the cluster's DNS is down", useClusterDns)],
  'dns-name': [
    onlyIf('that Service is the intended one, and any certificate of it has this name', qualifyName),
  ],
  'traffic-policy': [
    onlyIf(
      'a pod on another node may serve the requests',
      setSpec('Service', 'internalTrafficPolicy', 'Cluster'),
      'loosens-policy',
    ),
  ],
  'peer-discovery': [
    onlyIf(joinsEarly, setSpec('Service', 'publishNotReadyAddresses', true)),
    onlyIf(
      'members may start together, and you can recreate the StatefulSet',
      setSpec('StatefulSet', 'podManagementPolicy', 'Parallel'),
    ),
  ],
  webhook: [
    onlyIf(
      'no security rule relies on the webhook for the objects that then bypass it',
      exemptOwnPods,
      'loosens-policy',
    ),
  ],
};
