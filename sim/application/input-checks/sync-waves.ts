import { subjectOf } from '../../checks/operations/damage.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { requirementsOf } from '../../manifests/placeholders.ts';
import { awaits, stageText, isSameRelease } from '../../manifests/releases.ts';
import type { Workload } from '../../manifests/workloads.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { isCulprit, type Finding } from '../findings/finding.ts';

/** Names the cause of a blocked wave. A run misses some, because accounts and placeholders exist from its start. */
export function* blockedWaves(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
): Iterable<Cause> {
  for (const { manifest, kind, namespace, replicas } of workloads) {
    if (manifest.hook !== undefined || kind === 'CronJob' || replicas === 0) continue;
    const { wave = 0 } = manifest;
    const needed = new Set(requirementsOf(manifest).map(({ resource, name }) => `${resource.kind} ${name}`));
    const late = manifests.find(
      (one) =>
        (isSameRelease(one, manifest) ? (one.wave ?? 0) > wave : awaits(one, manifest)) &&
        one.hook === undefined &&
        one.sources !== undefined &&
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
      cause: `the first sync never ends, because ${title} needs ${other} of ${stageText(late, manifest)}, which waits for it`,
      remedy: isSameRelease(late, manifest)
        ? `give ${other} an argocd.argoproj.io/sync-wave of at most ${wave}`
        : `move ${other} to an earlier release`,
    };
  }
}

/** Adds what a workload that does not start holds back. Other groups may have it, and are still tested. */
export function withBlockedStages(finding: Finding, input: readonly Manifest[]): Finding {
  const { stall, cause, culprit, message } = finding;
  const stalled = stall === 'start' && cause !== 'helm-hook' && input.find((one) => isCulprit(one, culprit));
  if (!stalled) return finding;
  const [first, ...others] = new Set(
    input.filter((one) => awaits(one, stalled)).map((one) => stageText(one, stalled)),
  );
  const rest = others.length > 0 ? ` and ${others.length} more` : '';
  return first === undefined ? finding : { ...finding, message: `${message}; this blocks ${first}${rest}` };
}
