/** Finds the controllers that a NetworkPolicy cuts off from the API server. No modelled container calls it. */

import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { NetworkPolicy, PolicyPeer, PolicyPort } from '../../../src/api/types/networking.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { roleAllows, stringsIn } from '../../manifests/placeholders.ts';
import { isTurnedOff, specOf, type Workload } from '../../manifests/workloads.ts';
import { rolesOf } from '../guesses/workload-traits.ts';

const electionFlag = /(?:^|\s)--?(?:enable-)?leader-elect(?:ion)?(?:=true)?(?:\s|$)/;
/** The ports of managed clusters, kubeadm, minikube and MicroK8s. */
const apiPorts = [443, 6443, 8443, 16443];

export function* blockedControllers(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
  foreign: readonly Manifest['object'][],
): Iterable<Cause> {
  const policies = manifests
    .filter(({ resource }) => resource.kind === 'NetworkPolicy' && resource.isCustom !== true)
    .map((manifest) => ({ manifest, ...(specOf(manifest) as NetworkPolicy['spec']) }))
    .filter(({ policyTypes = [] }) => policyTypes.includes('Egress'));
  // A policy of the network plugin, such as Cilium, can allow what these deny.
  const others = [
    ...foreign,
    ...manifests.flatMap((one) => (one.resource.isCustom === true ? one.object : [])),
  ]
    .filter((one) => one.kind.endsWith('NetworkPolicy') && hasEgress(one))
    .map(({ kind, metadata }) => (/Cluster|Global|Admin/.test(kind) ? undefined : metadata.namespace));
  for (const workload of workloads) {
    const { namespace, labels, spec } = workload;
    const own = policies.filter(
      (one) => namespaceOf(one.manifest) === namespace && matchesLabelSelector(one.podSelector ?? {}, labels),
    );
    const isAllowed = own
      .flatMap(({ egress = [] }) => egress)
      .some(({ to, ports }) => (to?.some(mayBeApiServer) ?? true) && (ports?.some(coversApiPort) ?? true));
    if (own[0] === undefined || isAllowed || spec.hostNetwork === true || isTurnedOff(workload)) continue;
    if (others.some((one) => (one ?? namespace) === namespace)) continue;
    const roles = spec.automountServiceAccountToken === false ? [] : rolesOf(workload, manifests);
    const watches = roles.some(({ object }) => stringsIn(fieldAt(object, 'rules')).includes('watch'));
    const elects =
      stringsIn(spec.containers).some((text) => electionFlag.test(text)) ||
      (watches && roles.some((one) => roleAllows(one, 'update', 'leases', 'coordination.k8s.io')));
    if (elects || watches)
      yield {
        reason: 'api-blocked',
        severity: elects ? 'error' : 'warning',
        ...subjectOf(workload.manifest),
        cause: `${titleOf(own[0].manifest.object)} allows no egress to the API server for ${titleOf(workload.manifest.object)}, which ${elects ? 'elects its leader there' : 'has a role to watch objects'}`,
        remedy:
          'allow egress to the addresses and the port in `kubectl get endpointslice kubernetes -n default`',
      };
  }
}

/** The server's address is unknown, and some network plugins match it by its namespace or its pods. */
function mayBeApiServer({ ipBlock, namespaceSelector, podSelector }: PolicyPeer): boolean {
  const allows = (selector: unknown, names: RegExp) => names.test(stringsIn(selector).join());
  if (namespaceSelector === undefined) return ipBlock !== undefined;
  return (
    allows(namespaceSelector, /^$|kube-|default|Exist|NotIn/) &&
    allows(podSelector, /^$|apiserver|control-plane/)
  );
}

function coversApiPort({ port, endPort, protocol = 'TCP' }: PolicyPort): boolean {
  return (
    protocol === 'TCP' &&
    (typeof port !== 'number' || apiPorts.some((one) => port <= one && one <= (endPort ?? port)))
  );
}

function hasEgress(policy: object): boolean {
  return [fieldAt(policy, 'spec'), fieldAt(policy, 'specs')].flat().some((one) => fieldAt(one, 'egress'));
}
