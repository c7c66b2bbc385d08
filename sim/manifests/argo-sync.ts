/** The hooks and waves of Argo CD (https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves/). */

import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { annotationItems, hookEventsOf, hooksOf, type HelmCommand } from './helm.ts';
import type { Hook, Release } from './manifest.ts';

/** Argo CD cannot distinguish an installation from an upgrade, so it runs Helm's hooks for both in each sync. */
const eventsByPhase = {
  pre: ['presync', 'pre-install', 'pre-upgrade'],
  sync: ['sync'],
  post: ['postsync', 'post-install', 'post-upgrade'],
};

export function waveOf(object: NewObject<ApiObject>): number {
  const [text = ''] = ['argocd.argoproj.io/sync-wave', 'helm.sh/hook-weight'].flatMap((name) =>
    annotationItems(object, name),
  );
  return /^[+-]?\d+$/.test(text) ? Number(text) : 0;
}

/** When an object is applied. With `whySkipped`, it never is. */
interface Schedule {
  readonly hooks: readonly Hook[];
  readonly wave?: number;
  readonly whySkipped?: string;
}

/** Reads the annotations that the tool of `release` honours. Without such a tool, those of Helm take precedence. */
export function scheduleOf(
  object: NewObject<ApiObject>,
  release: Release | undefined,
  command: HelmCommand,
  timeoutMillis: number | undefined,
): Schedule {
  const [helmEvents, ownEvents] = [hookEventsOf(object), annotationItems(object, 'argocd.argoproj.io/hook')];
  const schedule = (hooks: readonly Hook[], tool: string, events: readonly string[]): Schedule =>
    events.length > 0 && hooks.length === 0
      ? { hooks, whySkipped: `${tool} does not run ${events.join(', ')} hooks` }
      : { hooks };
  if (release?.kind === 'Kustomization') return { hooks: [] };
  const isAnnotated = ownEvents.length + annotationItems(object, 'argocd.argoproj.io/sync-wave').length > 0;
  if (
    release === undefined || release.kind === 'Chart'
      ? helmEvents.length > 0 || !isAnnotated || timeoutMillis === undefined
      : release.kind === 'HelmRelease'
  )
    return schedule(hooksOf(object, command, timeoutMillis), `\`helm ${command}\``, helmEvents);
  const events = ownEvents.length > 0 ? ownEvents : helmEvents.filter((event) => event !== 'crd-install');
  const policies = ['argocd.argoproj.io', 'helm.sh']
    .flatMap((prefix) => annotationItems(object, `${prefix}/hook-delete-policy`))
    .map((policy) => policy.replace(/^hook-?/, 'hook-'));
  // Argo CD deletes hooks only after the whole sync, so the later phases can use their configuration.
  const deletions = ['Job', 'Pod'].includes(object.kind)
    ? policies.filter((one) => one.startsWith('hook-'))
    : [];
  const wave = waveOf(object);
  const hooks = (['pre', 'sync', 'post'] as const)
    .filter((phase) => eventsByPhase[phase].some((event) => events.includes(event)))
    .map((phase): Hook => ({
      phase,
      command,
      weight: wave,
      deletePolicies: ['before-hook-creation', ...deletions],
      timeoutMillis,
      isArgo: true,
    }));
  return { ...schedule(hooks, 'a sync of Argo CD', events), ...(hooks.length === 0 && { wave }) };
}
