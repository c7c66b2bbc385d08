/** Converts between the references in a container's settings, its `depends-on`, and the calls that it makes. */

import type { Container } from '../../../src/api/types/pod.ts';
import type { Behaviour, Dependency, PodLike } from '../containers/behaviour.ts';
import { siblingsOf } from '../containers/pod-ports.ts';
import type { Call, Reference } from './dependencies.ts';
import type { LocalCall } from './local-calls.ts';

export interface References {
  readonly references: readonly Reference[];
  readonly localReferences: readonly LocalCall[];
}

export interface Calls {
  readonly calls: readonly Call[];
  readonly localCalls: readonly LocalCall[];
  /** The Services that the settings name, and `depends-on` omits. */
  readonly suggested: readonly Call[];
}

export const guessesMax = 100;

/** Returns the dependencies that the references imply, each with the first setting that does. */
export function guessDependencies({
  references,
  localReferences,
}: References): readonly { readonly dependency: Dependency; readonly source: string }[] {
  const guesses = new Map<string, { dependency: Dependency; source: string }>();
  const add = (key: string, dependency: Dependency, source = ''): void => {
    if (!guesses.has(key) && guesses.size < guessesMax) guesses.set(key, { dependency, source });
  };
  for (const { service, for: use = 'start', isExternal, source } of references.filter(isTaken)) {
    if (isExternal === true) add('dns', { dns: true }, source);
    else add(`service ${service}`, { service, for: use, address: 'configured' }, source);
  }
  for (const {
    callee: { name },
    delaysExit,
    source,
  } of localReferences.filter(isTaken))
    add(`container ${name}`, { container: name, ...(delaysExit && { drains: true }) }, source);
  return [...guesses.values()];
}

function isTaken({ ignored }: Reference | LocalCall): boolean {
  return ignored === undefined;
}

/** Without `depends-on`, the dependencies are guessed. Only a guessed call has a `source`. */
export function resolveCalls(
  pod: PodLike,
  caller: Container,
  behaviour: Behaviour,
  found: References,
): Calls {
  const { 'depends-on': listed, guessed = [] } = behaviour;
  const isGuessed = listed === undefined || guessed.includes('depends-on');
  const calls: Call[] = [];
  const localCalls: LocalCall[] = [];
  for (const dependency of listed ?? guessDependencies(found).map((one) => one.dependency)) {
    if ('dns' in dependency) calls.push({ service: '', isExternal: true, for: 'requests' });
    else if ('container' in dependency) {
      const callee = siblingsOf(pod, caller).find(({ name }) => name === dependency.container);
      const source = isGuessed
        ? found.localReferences.find((one) => one.callee === callee)?.source
        : undefined;
      if (callee !== undefined) localCalls.push({ callee, source, delaysExit: dependency.drains === true });
    } else if (dependency.for === 'nothing') continue;
    else if (dependency.address === undefined) calls.push(dependency);
    else {
      const named = found.references.filter(({ service }) => service === dependency.service);
      const addresses = named.some(isTaken) ? named.filter(isTaken) : named;
      for (const namespace of new Set(addresses.map((one) => one.namespace))) {
        const { source, isExternal: _, ...address } = addresses.find((one) => one.namespace === namespace)!;
        calls.push({ ...address, for: 'start', ...dependency, ...(isGuessed && { source }) });
      }
    }
  }
  const isListed = ({ service }: Call): boolean =>
    listed?.some((one) => 'service' in one && one.service === service) === true;
  const suggested = isGuessed
    ? []
    : found.references.filter(
        (one) => isTaken(one) && (one.isExternal ?? one.peers) === undefined && !isListed(one),
      );
  return { calls, localCalls, suggested };
}
