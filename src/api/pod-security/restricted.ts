import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { CheckedPod, SecurityCheck } from './violations.ts';
import {
  containersOf,
  formatNames,
  namesOf,
  plural,
  quoted,
  securityOf,
  settersText,
  sortedSet,
} from './violations.ts';

const volumeTypes: readonly string[] = [
  'configMap',
  'csi',
  'downwardAPI',
  'emptyDir',
  'ephemeral',
  'persistentVolumeClaim',
  'projected',
  'secret',
  'image',
];

/**
 * The checks of the restricted level, in the order in which kube-apiserver reports them after the baseline
 * checks.
 */
export const restrictedChecks: readonly SecurityCheck[] = [
  {
    since: 8,
    check(pod, minor) {
      if (isForWindows(pod, minor)) return undefined;
      const bad = containersOf(pod).filter(
        (container) => securityOf(container, 'allowPrivilegeEscalation') !== false,
      );
      if (bad.length === 0) return undefined;
      const detail = `${formatNames('container', namesOf(bad))} must set securityContext.allowPrivilegeEscalation=false`;
      return { reason: 'allowPrivilegeEscalation != false', detail };
    },
  },
  {
    since: 22,
    check(pod, minor) {
      if (isForWindows(pod, minor)) return undefined;
      const listed = (container: JsonMap, list: 'add' | 'drop'): readonly string[] =>
        listOf(mapOf(securityOf(container, 'capabilities'))[list]).map(textOf);
      const added = (container: JsonMap): readonly string[] =>
        listed(container, 'add').filter((name) => name !== 'NET_BIND_SERVICE');
      const notDroppingAll = containersOf(pod).filter(
        (container) => !listed(container, 'drop').includes('ALL'),
      );
      const adding = containersOf(pod).filter((container) => added(container).length > 0);
      const details: string[] = [];
      if (notDroppingAll.length > 0) {
        const subjects = formatNames('container', namesOf(notDroppingAll));
        details.push(`${subjects} must set securityContext.capabilities.drop=["ALL"]`);
      }
      if (adding.length > 0) {
        const names = quoted(sortedSet(adding.flatMap(added)));
        const subjects = formatNames('container', namesOf(adding));
        details.push(`${subjects} must not include ${names} in securityContext.capabilities.add`);
      }
      if (details.length === 0) return undefined;
      return { reason: 'unrestricted capabilities', detail: details.join('; ') };
    },
  },
  {
    since: 0,
    check({ spec }) {
      const bad = listOf(spec['volumes'])
        .map(mapOf)
        .filter((volume) => !volumeTypes.some((type) => isMap(volume[type])));
      if (bad.length === 0) return undefined;
      const typeOf = (volume: JsonMap): string =>
        Object.keys(volume).find((field) => isMap(volume[field])) ?? 'unknown';
      const types = sortedSet(bad.map(typeOf));
      const uses = bad.length === 1 ? 'uses' : 'use';
      const what = `${plural('restricted volume type', types.length)} ${quoted(types)}`;
      return {
        reason: 'restricted volume types',
        detail: `${formatNames('volume', namesOf(bad))} ${uses} ${what}`,
      };
    },
  },
  {
    since: 0,
    check(pod, minor) {
      if (usesUserNamespace(pod, minor)) return undefined;
      const podValue = securityOf(pod.spec, 'runAsNonRoot');
      const containers = containersOf(pod);
      const explicitlyFalse = containers.filter(
        (container) => securityOf(container, 'runAsNonRoot') === false,
      );
      const reason = 'runAsNonRoot != true';
      if (podValue === false || explicitlyFalse.length > 0) {
        const subjects = settersText(podValue === false, explicitlyFalse);
        return { reason, detail: `${subjects} must not set securityContext.runAsNonRoot=false` };
      }
      const unset = containers.filter((container) => securityOf(container, 'runAsNonRoot') === undefined);
      if (podValue === true || unset.length === 0) return undefined;
      const subjects = formatNames('container', namesOf(unset));
      return { reason, detail: `pod or ${subjects} must set securityContext.runAsNonRoot=true` };
    },
  },
  {
    since: 23,
    check(pod, minor) {
      if (usesUserNamespace(pod, minor)) return undefined;
      const isRoot = (holder: JsonMap): boolean => securityOf(holder, 'runAsUser') === 0;
      const bad = containersOf(pod).filter(isRoot);
      if (bad.length === 0 && !isRoot(pod.spec)) return undefined;
      return {
        reason: 'runAsUser=0',
        detail: `${settersText(isRoot(pod.spec), bad)} must not set runAsUser=0`,
      };
    },
  },
  {
    since: 19,
    check(pod, minor) {
      if (isForWindows(pod, minor)) return undefined;
      const typeOf = (holder: JsonMap): string | undefined => {
        const profile = securityOf(holder, 'seccompProfile');
        return isMap(profile) ? textOf(profile['type']) : undefined;
      };
      const isBad = (holder: JsonMap): boolean =>
        !['RuntimeDefault', 'Localhost', undefined].includes(typeOf(holder));
      const containers = containersOf(pod);
      const bad = containers.filter(isBad);
      const reason = 'seccompProfile';
      if (bad.length > 0 || isBad(pod.spec)) {
        const holders = [...(isBad(pod.spec) ? [pod.spec] : []), ...bad];
        const types = quoted(sortedSet(holders.map((holder) => typeOf(holder)!)));
        const subjects = settersText(isBad(pod.spec), bad);
        return { reason, detail: `${subjects} must not set securityContext.seccompProfile.type to ${types}` };
      }
      const unset = containers.filter((container) => typeOf(container) === undefined);
      if (typeOf(pod.spec) !== undefined || unset.length === 0) return undefined;
      const detail = `pod or ${formatNames('container', namesOf(unset))} must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"`;
      return { reason, detail };
    },
  },
];

/** Windows pods are exempt from Linux-only checks. */
function isForWindows({ spec }: CheckedPod, minor: number): boolean {
  return minor >= 25 && mapOf(spec['os'])['name'] === 'windows';
}

/** Root in a pod with its own user namespace is unprivileged on the host. */
function usesUserNamespace({ spec }: CheckedPod, minor: number): boolean {
  return minor >= 35 && spec['hostUsers'] === false;
}
