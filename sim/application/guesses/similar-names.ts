/** Finds the object that a reference probably means, if no object has its name. */

import type { Service } from '../../../src/api/types/service.ts';
import { nearest } from '../../../src/base/nearest.ts';
import type { PodLike } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { Reference } from '../../cluster/traffic/dependencies.ts';

const genericSuffixes =
  /(?:-(?:svc|service|server|api|db|master|primary|headless|secrets?|credentials|tls|v\d+))+$/;

/** Reports whether two names differ only by a typing error. Names with other numbers or letters form a series. */
export function isMisspelling(a: string, b: string): boolean {
  const seriesOf = (name: string) => name.replaceAll(/\d+|\b[a-z]{1,2}\b/g, '');
  return seriesOf(a) !== seriesOf(b) && nearest(a, [b], 1) !== undefined;
}

/** Reports whether one name is a misspelling of the other, or adds a release's prefix or a generic suffix to it. */
export function areVariants(a: string, b: string): boolean {
  const extendsName = (long: string, short: string): boolean =>
    long.replace(/^[^-]+-/, '') === short || long.replace(/-(?:svc|service|deployment)$/, '') === short;
  return a === b || extendsName(a, b) || extendsName(b, a) || isMisspelling(a, b);
}

/** Reports whether two names may mean the same thing. That is too little evidence for an error. */
export function areSimilar(a: string, b: string): boolean {
  const stemOf = (name: string) => name.replace(genericSuffixes, '').split('-').at(-1);
  return (
    areVariants(a, b) ||
    stemOf(a) === stemOf(b) ||
    nearest(a, [b], Math.min(2, Math.floor(a.length / 4))) !== undefined
  );
}

/** `all` has the container's references. A Service that it also names correctly is not meant. */
export function similarService(
  { service: name, namespace, host, isExternal }: Reference,
  all: readonly Reference[],
  pod: PodLike,
  services: readonly Service[],
): string | undefined {
  if (isExternal !== true || namespace === undefined) return undefined;
  const namesMember = !host.startsWith(`${name}.`) && host !== name;
  const similar = services
    .filter(
      (one) =>
        (namesMember || !selects(one, pod)) &&
        (one.metadata.namespace === namespace || one.metadata.name === name),
    )
    .map(({ metadata }) => metadata.name)
    .filter(
      (other) => !all.some((one) => one.service === other && (one.isExternal ?? one.ignored) === undefined),
    )
    .toSorted()
    .filter((other) => areSimilar(name, other));
  return nearest(name, similar, Infinity);
}
