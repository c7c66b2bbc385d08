import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/** An object's versions, oldest first. An undefined version is a deletion. */
type Versions = { readonly revision: number; readonly version: number | undefined }[];

/**
 * Checks ConfigMap lists and watches served by API servers. A list must match the store at its reported
 * revision. It must include every write acknowledged before the request, or be at least as new as the
 * requested resourceVersion. A watch that starts from the list must miss no change.
 */
export class ApiConsistent implements Checker {
  readonly name = 'api-consistent';
  readonly factTypes: readonly FactType[] = ['object-changed', 'api-wrote', 'api-list-started', 'api-seen'];
  exercised = false;
  /** Keyed by `namespace/name`. */
  readonly #maps = new Map<string, Versions>();
  #newestWrite = 0;
  /** For each client, the minimum revision of its next list. */
  readonly #bounds = new Map<string, number>();

  observe(observation: Observation): Violation | undefined {
    switch (observation.type) {
      case 'object-changed': {
        const { kind, metadata } = observation.object;
        if (kind !== 'ConfigMap') return undefined;
        const key = `${metadata.namespace}/${metadata.name}`;
        const versions = this.#maps.getOrInsert(key, []);
        const version = observation.change === 'DELETED' ? undefined : observation.revision;
        versions.push({ revision: observation.revision, version });
        return undefined;
      }
      case 'api-wrote':
        this.#newestWrite = Math.max(this.#newestWrite, observation.revision);
        return undefined;
      case 'api-list-started':
        this.#bounds.set(observation.client, observation.atLeast ?? this.#newestWrite);
        return undefined;
      case 'api-seen': {
        this.exercised = true;
        const problem = this.#check(observation);
        if (problem === undefined) return undefined;
        const message = `the ${observation.how} of ${observation.client} at revision ${observation.revision} ${problem}`;
        return { checker: this.name, atMillis: observation.atMillis, message };
      }
      default:
        return undefined;
    }
  }

  #check({
    client,
    how,
    namespace,
    revision,
    objects,
  }: Observation & { readonly type: 'api-seen' }): string | undefined {
    const bound = this.#bounds.get(client) ?? 0;
    if (how === 'list' && revision < bound) return `is older than the required revision ${bound}`;
    let found = 0;
    for (const [key, versions] of this.#maps) {
      if (!key.startsWith(`${namespace}/`)) continue;
      const name = key.slice(namespace.length + 1);
      const expected = versions.findLast((one) => one.revision <= revision)?.version;
      const actual = objects.get(name);
      if (actual !== undefined) found++;
      if (actual === expected) continue;
      return `shows ${versionText(actual)} of ${name}, where the store had ${versionText(expected)}`;
    }
    return found === objects.size ? undefined : 'contains an object that was never written';
  }
}

function versionText(version: number | undefined): string {
  return version === undefined ? 'nothing' : `version ${version}`;
}
