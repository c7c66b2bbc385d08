import { subjectOf } from '../../../checks/operations/damage.ts';
import { namespaceOf, releaseKeyOf, titleOf, type Manifest } from '../../../cluster/manifests/manifest.ts';
import { requirementsOf } from '../../../cluster/manifests/placeholders.ts';
import type { Workload } from '../../../cluster/manifests/workloads.ts';
import type { Cause } from '../../../cluster/service-report.ts';

/** Argo CD starts a wave when the earlier ones are healthy. A run waits only for hooks, so it does not show this. */
export function* blockedWaves(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
): Iterable<Cause> {
  const releaseOf = ({ release }: Manifest) => release && releaseKeyOf(release);
  for (const { manifest, kind, namespace, replicas } of workloads) {
    if (manifest.hook !== undefined || kind === 'CronJob' || replicas === 0) continue;
    const { wave = 0 } = manifest;
    const needed = new Set(requirementsOf(manifest).map(({ resource, name }) => `${resource.kind} ${name}`));
    const late = manifests.find(
      (one) =>
        (one.wave ?? 0) > wave &&
        one.hook === undefined &&
        one.sources !== undefined &&
        releaseOf(one) === releaseOf(manifest) &&
        namespaceOf(one) === namespace &&
        needed.has(titleOf(one.object)),
    );
    if (late === undefined) continue;
    const [title, other] = [manifest, late].map((one) => titleOf(one.translatedFrom ?? one.object));
    yield {
      reason: 'helm-hook',
      basis: 'static',
      // Without a release, the two may belong to different Applications.
      severity: manifest.release === undefined ? 'warning' : 'error',
      ...subjectOf(manifest),
      cause: `the first sync never ends, because ${title} in wave ${wave} needs ${other}, which Argo CD creates in wave ${late.wave ?? 0}`,
      remedy: `give ${other} an argocd.argoproj.io/sync-wave of at most ${wave}`,
    };
  }
}
