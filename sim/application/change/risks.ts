/** Finds the changes that every run passes, but whose real effect depends on an image or on the cluster. */

import { equalJson } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { LabelSelector } from '../../../src/api/types/meta.ts';
import type { NetworkPolicy, PolicyPeer } from '../../../src/api/types/networking.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { serviceKey } from '../../cluster/traffic/endpoint-index.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { specOf, workloadsOf, type Workload } from '../../manifests/workloads.ts';
import { containerFactsOf, podOf, servicesIn, type ContainerFacts } from '../container-facts.ts';
import { testGap, type TestGap } from '../findings/coverage.ts';
import { findingId } from '../findings/finding.ts';
import { workloadLabel } from '../findings/workload-coverage.ts';

type Manifests = readonly Manifest[];

export function* riskyChanges(
  now: Manifests,
  before: Manifests,
  behaviours: readonly Behaviour[],
): Iterable<TestGap> {
  yield* removedPorts(now, before);
  const oldWorkloads = workloadsOf(before);
  const isOutside = ({ ipBlock, namespaceSelector, podSelector }: PolicyPeer): boolean =>
    (ipBlock ?? namespaceSelector) !== undefined &&
    (termsOf(podSelector).length === 0 ||
      !oldWorkloads.some((one) => matchesLabelSelector(podSelector!, one.labels)));
  for (const workload of workloadsOf(now).filter(({ replicas }) => replicas > 0)) {
    const label = workloadLabel(workload);
    const old = oldWorkloads.find((one) => workloadLabel(one) === label);
    if (old === undefined) continue;
    const gap = (detail: string, text: string): TestGap =>
      testGap('change', {
        id: `${findingId('untested', subjectOf(workload.manifest).culprit)}/${detail}`,
        subject: `${text} (${workload.manifest.location})`,
        remedy: 'check that this is intended',
      });
    const peers = clientsOf(workload, now);
    const lost = clientsOf(old, before).find(
      (one) => isOutside(one) && !peers.some((peer) => covers(peer, one)),
    );
    if (lost !== undefined)
      yield gap(
        'clients',
        `The NetworkPolicies of ${label} do not allow all former outside clients that match ${JSON.stringify(lost)}`,
      );
    if (equalJson(old.spec, workload.spec)) continue;
    const oldFacts = containerFactsOf(before, [old], behaviours);
    for (const facts of containerFactsOf(now, [workload], behaviours)) {
      const { name, image, readinessProbe } = facts.container;
      const previous = oldFacts.find(({ container }) => container.name === name && container.image === image);
      if (previous === undefined || facts.stated.port !== undefined) continue;
      const [ports, oldPorts] = [targetedPorts(facts, now), targetedPorts(previous, before)];
      const [from, to] = [
        oldPorts.find((one) => !ports.includes(one)),
        ports.find((one) => !oldPorts.includes(one)),
      ];
      if (from === undefined || to === undefined || mentions(facts, to)) continue;
      if (mentions(previous, from) && !mentions(facts, from)) continue;
      yield {
        ...gap(
          `port-${to}`,
          `Container ${name} of ${label} moves from port ${from} to ${to}, but its image is the same and no setting has that port`,
        ),
        // A correction looks the same, and with a probe the real rollout shows which one it is.
        ...(readinessProbe !== undefined && { isMinor: true }),
      };
    }
  }
}

/** The clients of a run follow a Service to its new port, but real ones may keep the old number. */
function* removedPorts(now: Manifests, before: Manifests): Iterable<TestGap> {
  const old = new Map(servicesIn(before).map((one) => [serviceKey(one), one.spec.ports ?? []]));
  for (const service of servicesIn(now)) {
    const key = serviceKey(service);
    const kept = new Set(service.spec.ports?.map(({ port }) => port));
    for (const port of new Set(old.get(key)?.map((one) => one.port)))
      if (!kept.has(port))
        yield testGap('change', {
          id: `untested/Service/${key}/port-${port}`,
          subject: `Service ${key} no longer has port ${port}`,
          remedy: 'check that no client outside the manifests uses it',
        });
  }
}

function mentions({ settings }: ContainerFacts, port: number): boolean {
  return settings.some(({ text }) => text.split(/\D+/).includes(String(port)));
}

function targetedPorts({ workload, container }: ContainerFacts, all: Manifests): readonly number[] {
  const services = servicesIn(all).filter((one) => selects(one, podOf(workload)));
  const targets = new Set(services.flatMap(({ spec }) => spec.ports ?? []).map((one) => one.targetPort));
  return (container.ports ?? []).flatMap(({ name, containerPort }) =>
    targets.has(name) || targets.has(containerPort) ? containerPort : [],
  );
}

const anyClient: PolicyPeer = { ipBlock: { cidr: '0.0.0.0/0' } };

function clientsOf({ namespace, labels }: Workload, all: Manifests): readonly PolicyPeer[] {
  const policies = all
    .filter((one) => one.object.kind === 'NetworkPolicy' && namespaceOf(one) === namespace)
    .map((one) => specOf(one) as NonNullable<NetworkPolicy['spec']>)
    .filter(
      (one) => one.policyTypes?.includes('Ingress') && matchesLabelSelector(one.podSelector ?? {}, labels),
    );
  if (policies.length === 0) return [anyClient];
  return policies
    .flatMap(({ ingress = [] }) => ingress)
    .flatMap(({ from = [] }) => (from.length > 0 ? from : anyClient));
}

/** Compares the terms literally, so a wider CIDR or expression does not cover a narrower one. */
function covers(wide: PolicyPeer, narrow: PolicyPeer): boolean {
  if (equalJson(wide, anyClient) || equalJson(wide, narrow)) return true;
  if (wide.namespaceSelector === undefined || narrow.ipBlock !== undefined) return false;
  return (['namespaceSelector', 'podSelector'] as const).every((field) =>
    termsOf(wide[field]).every((term) => termsOf(narrow[field]).some((one) => equalJson(one, term))),
  );
}

function termsOf({ matchLabels = {}, matchExpressions = [] }: LabelSelector = {}): readonly unknown[] {
  return [...Object.entries(matchLabels), ...matchExpressions];
}
