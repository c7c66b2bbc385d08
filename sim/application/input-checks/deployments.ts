/** The faults that show only with another way of deploying, or long after a deployment. */

import type { Container } from '../../../src/api/types/pod.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import { serverSideProblemOf } from '../../cluster/admin/apply-manifests.ts';
import { settingsOf } from '../../cluster/containers/container-settings.ts';
import { hookEventsOf } from '../../manifests/helm.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { referencesIn } from '../../manifests/placeholders.ts';
import { specOf, type Workload } from '../../manifests/workloads.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { hasClaims } from '../assumptions.ts';
import { podOf } from '../container-facts.ts';
import { whyDataStore } from '../guesses/workload-traits.ts';

/** The runs create such an object without server-side apply (sim/cluster/admin/apply-manifests.ts). */
export function* repeatedKeys(manifests: readonly Manifest[]): Iterable<Cause> {
  for (const manifest of manifests) {
    const problem = serverSideProblemOf(manifest);
    if (problem !== undefined)
      yield {
        reason: 'helm-conflict',
        severity: 'warning',
        ...subjectOf(manifest),
        cause: `server-side apply, which Helm 4 and Flux use, rejects ${titleOf(manifest.object)}: ${problem}; the runs created it as Helm 3 does`,
        remedy: 'keep only one of the repeated entries',
      };
  }
}

/** An init container runs for every new pod, so the Job that it waits for must stay. */
export function* waitsForDeletedJobs(workloads: readonly Workload[]): Iterable<Cause> {
  for (const job of workloads.filter(({ kind }) => kind === 'Job')) {
    const { object, hook, release } = job.manifest;
    const ttl = specOf(job.manifest)['ttlSecondsAfterFinished'];
    if (ttl === undefined && hook?.deletePolicies.includes('hook-succeeded') !== true) continue;
    const setting = ttl === undefined ? 'delete policy' : 'ttlSecondsAfterFinished';
    const mayBeRecreated =
      hook === undefined && ['Kustomization', 'Application'].includes(release?.kind ?? '');
    for (const workload of workloads.filter(
      ({ kind, namespace }) => kind !== 'Job' && namespace === job.namespace,
    )) {
      const waiting = workload.spec.initContainers?.find((one) => waitsFor(job, one, workload));
      if (waiting !== undefined)
        yield {
          reason: 'deleted-job',
          severity: mayBeRecreated ? 'warning' : 'error',
          ...subjectOf(workload.manifest),
          cause: `container ${waiting.name} of ${titleOf(workload.manifest.object)} waits for ${titleOf(object)}, which its ${setting} deletes, so no later pod can start`,
          remedy: `remove the Job's ${setting}, or wait for the result of its work instead`,
          details: { container: waiting.name },
        };
    }
  }
}

/** Recognizes `kubectl wait`, a loop around `kubectl get`, and the arguments of k8s-wait-for. */
function waitsFor({ manifest }: Workload, container: Container, workload: Workload): boolean {
  const script = settingsOf(podOf(workload), container, () => undefined)
    .flatMap(({ source, text }) => (source === 'its command' ? text : []))
    .join(' ');
  const words = script.split(/[\s"'/;,()]+|--selector=|\B-l/);
  const { name = '', labels = {} } = manifest.object.metadata;
  const selectors = words.filter((word) => /^\w[\w.-]*=/.test(word) && !word.includes('condition='));
  const hasLabel = (word: string): boolean =>
    Object.entries(labels).some(([key, value]) => `/${key}=${value}`.endsWith(`/${word}`));
  const toleratesAbsence =
    /\|\|\s*(?:true|:|exit 0|echo)|not.?found|\bif (?:! )?kubectl get|--for[= ]delete/i.test(script);
  return (
    /wait|until|while/.test(`${container.image} ${script}`) &&
    !toleratesAbsence &&
    words.some((word) => /^jobs?(?:\.batch|-w[er])?$/.test(word)) &&
    (words.includes(name) || (selectors.length > 0 && selectors.every(hasLabel)))
  );
}

/** These databases read a password only when they initialize their disk. */
const initialPassword = /^(?:POSTGRES(?:QL)?|MYSQL|MARIADB|MONGO(?:DB)?|RABBITMQ|MSSQL)_\w*PASS/;

/** A certificate may be generated again, but a password or an encryption key may not. */
export function* regeneratedSecrets(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
): Iterable<Cause> {
  for (const manifest of manifests) {
    const { object, hook, randomKeys = [] } = manifest;
    const keys = randomKeys.filter((key) => /pass|secret|token|salt|(?<!\.)key/i.test(key));
    if (
      keys.length === 0 ||
      (hook !== undefined && !hookEventsOf(object).some((one) => one.endsWith('upgrade')))
    )
      continue;
    const { name } = object.metadata;
    const variablesOf = ({ env = [], envFrom = [] }: Container): readonly string[] => [
      ...env.flatMap((one) =>
        referencesIn(one).some((to) => to.name === name && keys.includes(to.keys[0]!)) ? one.name : [],
      ),
      ...(referencesIn(envFrom).some((to) => to.name === name) ? keys : []),
    ];
    const readers = workloads.filter(
      ({ namespace, spec }) =>
        namespace === namespaceOf(manifest) && referencesIn(spec).some((to) => to.name === name),
    );
    const store = readers.find(
      (one) =>
        whyDataStore(one) !== undefined &&
        hasClaims(one) &&
        one.spec.containers.flatMap(variablesOf).some((variable) => initialPassword.test(variable)),
    );
    const keeper =
      store === undefined
        ? 'running pods and stored data keep the old value'
        : `${titleOf(store.manifest.object)} keeps the first password on its disk`;
    if (readers.length > 0)
      yield {
        reason: 'regenerated-secret',
        severity: store === undefined ? 'warning' : 'error',
        ...subjectOf(manifest),
        cause: `each upgrade generates a new ${keys.join(', ')} in ${titleOf(object)}, while ${keeper}`,
        remedy: "set the value yourself, or keep the stored one with Helm's lookup function",
      };
  }
}
