/** Explains why a hook of Helm or Argo CD stopped an installation or an upgrade. */

import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import { pods } from '../../../src/client/resources.ts';
import type { HookError } from '../../cluster/admin/apply-manifests.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { referencesIn } from '../../manifests/placeholders.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { creationFailure, whyNotRunning } from '../../cluster/pod-problems.ts';
import { subjectOf, type Damage } from './damage.ts';

const argoEvents = { pre: 'PreSync', sync: 'Sync', post: 'PostSync', skipped: 'Skip' };

/** `release` has the objects that were applied together with the hook. */
export function failedHook(
  { manifest, cause }: HookError,
  release: readonly Manifest[],
  state: ClusterState,
): Damage {
  const { phase, command, isArgo = false } = manifest.hook!;
  const [tool, operation, event, order] = isArgo
    ? [
        'Argo CD',
        command === 'install' ? 'the first sync' : 'the sync',
        argoEvents[phase],
        'argocd.argoproj.io/sync-wave',
      ]
    : ['Helm', `\`helm ${command}\``, `${phase}-${command}`, 'helm.sh/hook-weight'];
  const stored = (one: Manifest) => state.get(one.resource, namespaceOf(one), one.object.metadata.name ?? '');
  const subject = { reason: 'helm-hook', ...subjectOf(manifest) } as const;
  const missing = release.find((one) => needs(manifest, one) && stored(one) === undefined);
  if (missing !== undefined) {
    const title = titleOf(missing.object);
    const isLater = missing.hook?.phase !== 'skipped' && (missing.hook?.phase !== 'pre' || phase === 'pre');
    // Unlike Helm, Argo CD adopts an object that exists.
    const outside =
      isArgo && manifest.release !== undefined
        ? '; if another tool creates it first, name a file with a copy of it as the first path'
        : '';
    return {
      ...subject,
      cause: `${operation} fails, because the ${event} hook ${titleOf(manifest.object)} needs ${title}, which ${isLater ? `${tool} creates only after that hook` : 'as a hook of another event does not exist then'}`,
      remedy:
        phase === 'sync'
          ? `give ${title} a lower ${order} than the hook${outside}`
          : `make ${title}, or a copy of it, a ${event} hook with a lower ${order}${outside}`,
      objects: [...subject.objects, ...subjectOf(missing).objects],
    };
  }
  const hook = stored(manifest);
  const pod = state.list(pods).findLast((one) => workloadOf(one, state).metadata.uid === hook?.metadata.uid);
  for (const { container, failedDependency: service } of state.containers(pod?.metadata.uid ?? ''))
    if (service !== undefined)
      return {
        ...subject,
        reason: 'hook-dependency',
        basis: 'simulated',
        cause: `${operation} fails, because the ${event} hook ${titleOf(manifest.object)} waits for Service ${service}`,
        remedy: 'run the hook after the Service is available',
        details: { container, service },
      };
  const problem =
    pod === undefined ? hook && creationFailure(hook, state)?.message : whyNotRunning(pod, state);
  return {
    ...subject,
    cause: `${operation} fails, because ${(cause as Error).message}${problem === undefined ? '' : `: ${problem}`}`,
  };
}

/** Reports whether the pods of a hook cannot start without an object. */
function needs(hook: Manifest, other: Manifest): boolean {
  const spec = mapOf(podTemplateOf(hook)?.['spec']);
  const references = [
    ...referencesIn(spec).map(({ resource, name }) => [resource.kind, name]),
    ...listOf(spec['volumes']).map((volume) => [
      'PersistentVolumeClaim',
      mapOf(mapOf(volume)['persistentVolumeClaim'])['claimName'],
    ]),
    ['ServiceAccount', spec['serviceAccountName'] ?? spec['serviceAccount']],
    ['PriorityClass', spec['priorityClassName']],
    ['RuntimeClass', spec['runtimeClassName']],
  ];
  return (
    (namespaceOf(other) ?? namespaceOf(hook)) === namespaceOf(hook) &&
    references.some(([kind, name]) => kind === other.object.kind && name === other.object.metadata.name)
  );
}
