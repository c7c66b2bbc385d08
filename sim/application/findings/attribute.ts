/** Finds the guesses on which a finding rests. */

import { entryOf, hasTrait } from '../../cluster/causes/table.ts';
import type { Dependency } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { Workload } from '../../manifests/workloads.ts';
import { servicesIn } from '../container-facts.ts';
import { guessText, lineOf } from '../guesses/guess-text.ts';
import type { Trait } from '../guesses/trait.ts';
import type { TestPlan } from '../plan-application.ts';
import { culpritLabel, type Finding } from './finding.ts';

export function attributed(finding: Finding, plan: TestPlan): Finding {
  const traits = guessesBehind(finding, plan);
  if (traits.length === 0) return finding;
  return withGuess(finding, {
    evidence: traits.map(guessText).join('; '),
    confirmation: traits.map(lineOf).join('\n'),
  });
}

export function withGuess(finding: Finding, guess: Finding['guess']): Finding {
  return guess === undefined ? finding : { ...finding, severity: 'warning', basis: 'inferred', guess };
}

/** A symptom rests on the guess that has broken its object in the same run. */
export function withInheritedGuess(symptom: Finding, run: readonly Finding[]): Finding {
  if (!hasTrait(symptom.cause, 'symptom')) return symptom;
  const source = run.find(
    ({ guess, objects }) =>
      guess !== undefined &&
      (symptom.culprit === undefined || objects.some((one) => symptom.objects.includes(one))),
  );
  return withGuess(symptom, source?.guess);
}

function guessesBehind(finding: Finding, plan: TestPlan): readonly Trait[] {
  const { cause, culprit, details } = finding;
  const key = entryOf(cause).restsOn;
  if (key === undefined) return [];
  const subject = details.from ?? details.stray ?? (culprit && culpritLabel(culprit));
  const isSubject = ({ workload }: Pick<Trait, 'workload'>): boolean =>
    labelOf(workload) === subject ||
    servicesOf(workload, plan).some(
      (name) => culpritLabel({ kind: 'Service', namespace: workload.namespace, name }) === subject,
    );
  const traits = plan.traits.filter(
    (one) => one.basis === 'inferred' && key in one.statement && isSubject(one),
  );
  const ofContainer = traits.filter(({ container }) => container === (details.container ?? container));
  switch (key) {
    case 'quorum':
      // A Service without any pod is down whatever its quorum is.
      return details.available === 0 ? [] : traits;
    case 'start':
      return details.assumed === true ? ofContainer : [];
    case 'memory':
      return ofContainer;
    case 'exit':
      return ofContainer.filter(({ statement }) => statement.exit === 'never');
    case 'port':
      if (cause === 'port-clash')
        return traits.filter(({ statement }) => [statement.port].flat().includes(Number(details.port)));
      if (cause === 'probe-port') return details.port === undefined ? [] : ofContainer;
      // Kubernetes resolves a named port from the manifest, whatever the container does.
      return typeof details.targetPort === 'string'
        ? []
        : traits.filter((one) => one.container === one.workload.spec.containers[0]?.name);
    case 'depends-on': {
      const explains = (container: string | undefined, list: readonly Dependency[] = []): boolean =>
        list.some((one) => isInvolved(container, one, finding, plan));
      const isStated = plan.containers.some(
        (one) => explains(one.container.name, one.stated[key]) && isSubject(one),
      );
      return isStated ? [] : traits.filter(({ container, statement }) => explains(container, statement[key]));
    }
  }
}

function isInvolved(
  caller: string | undefined,
  dependency: Dependency,
  { cause, culprit, details }: Finding,
  plan: TestPlan,
): boolean {
  if (cause === 'sidecar-start-order' || cause === 'sidecar-stop-order')
    return 'container' in dependency && dependency.container === details.container;
  if (!('service' in dependency)) return 'dns' in dependency && cause === 'dns-blocked';
  if (caller !== (details.container ?? caller)) return false;
  const server = plan.workloads.find((one) => labelOf(one) === details.to);
  if (server !== undefined) return servicesOf(server, plan).includes(dependency.service);
  const name = culprit?.kind === 'Service' ? culprit.name : details.service?.split('/').at(-1);
  return name === undefined || name === dependency.service;
}

function labelOf({ kind, namespace, manifest }: Workload): string {
  return culpritLabel({ kind, namespace, name: manifest.object.metadata.name ?? '' });
}

function servicesOf(workload: Workload, { manifests }: TestPlan): readonly string[] {
  return servicesIn(manifests).flatMap((one) =>
    selects(one, { metadata: workload }) ? one.metadata.name : [],
  );
}
