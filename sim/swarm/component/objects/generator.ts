/**
 * This directory generates the objects of all components and clusters. The schema says which fields exist, the
 * vocabulary suggests values, and the API server's defaults and validation decide which of them are kept.
 */

import { equalJson, mapOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { invalid } from '../../../../src/api/meta/errors.ts';
import { apiVersionOf, type Resource } from '../../../../src/api/meta/resource.ts';
import { builtinResources, findResource } from '../../../../src/api/meta/resources.ts';
import { applyMergePatch } from '../../../../src/api/patch/merge-patch.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { must } from '../../../../src/base/assert.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import { mergePatchBetween } from '../../../scenario/actions/patch.ts';
import { prepareUpdate, type Draft, type Prepared } from '../api/api-model.ts';
import { fieldsOf, findPath } from './fields.ts';
import { Values, withPrerequisites, type Path } from './values.ts';
import { vocabulary, type Vocabulary } from './vocabulary.ts';

export interface GeneratorOptions {
  readonly ref: ResourceRef<ApiObject>;
  /** The paths, such as `spec.tolerations`, that get most draws. A status is drawn only below one of them. */
  readonly focus?: readonly string[];
  /** Takes precedence over the shared vocabulary. */
  readonly values?: Vocabulary;
  /** Enables few fields, for small kinds whose objects must often match each other. */
  readonly isSparse?: boolean;
  /** Adds what stand-ins need to an object before it is validated. It must be idempotent. */
  adapt?(object: Draft): object;
}

interface Edit {
  readonly object: Draft;
  /** A merge patch. */
  readonly patch: JsonMap;
  readonly subresource: string | undefined;
}

const fieldCounts = [1, 3, 5, 8, 12, 16];
const sparseFieldCounts = [0, 0, 1, 1, 2, 4];
const drawAttemptsMax = 4;
const editAttemptsMax = 12;

/** Generates valid objects of one kind, and valid edits, from a random subset of the kind's fields. */
export class ObjectGenerator {
  readonly resource: Resource;
  readonly #random: RandomStream;
  readonly #options: GeneratorOptions;
  readonly #values: Values;
  readonly #enabled: readonly Path[];

  constructor(random: RandomStream, options: GeneratorOptions) {
    const { ref, focus = [] } = options;
    this.resource = findResource(builtinResources, ref.group, ref.version, ref.resource) ?? (ref as Resource);
    this.#random = random;
    this.#options = options;
    this.#values = new Values(random, options.values);
    const starts = focus.map((path) =>
      must(findPath(this.resource.schema, path), () => `${ref.kind} has no field ${path}`),
    );
    this.#enabled = Array.from(
      { length: random.pick(options.isSparse ? sparseFieldCounts : fieldCounts) },
      () => this.#descend(starts.length > 0 && random.chance(0.75) ? random.pick(starts) : []),
    ).filter((path) => path.length > 0);
  }

  /** Merges `base`, which has the name, into a minimal object, and sets some of the enabled fields. */
  create(base: object): Draft {
    const { schema, kind } = this.resource;
    const minimal = { ...this.#values.minimal(fieldsOf(schema)), ...mapOf(vocabulary[kind]?.[0]) };
    let object = this.#adapt(applyMergePatch(minimal, base));
    const { object: stored, problems } = this.#prepare(object);
    if (problems.length > 0) throw invalid(this.resource, stored.metadata.name, problems);
    for (const path of this.#enabled.filter(() => this.#random.chance(0.65)))
      for (let attempt = 0; attempt < drawAttemptsMax; attempt++) {
        const drawn = this.#values.set(object, path);
        const next = this.#adapt(attempt === 0 ? drawn : withPrerequisites(drawn, path));
        if (this.#prepare(next).problems.length > 0) continue;
        object = next;
        break;
      }
    return object as Draft;
  }

  /** Changes or removes one enabled field. Returns undefined if it finds no valid update. */
  edit(draft: Draft): Edit | undefined {
    const [random, old] = [this.#random, mapOf(draft)];
    const stored = this.#prepare(old).object;
    for (let attempt = 0; attempt < editAttemptsMax && this.#enabled.length > 0; attempt++) {
      const path = random.pick(this.#enabled);
      const drawn = random.chance(0.3) ? this.#values.remove(old, path) : this.#values.set(old, path);
      const next = this.#adapt(random.chance(0.5) ? drawn : withPrerequisites(drawn, path));
      if (equalJson(old, next)) continue;
      const [patch, subresource] = [mergePatchBetween(old, next), subresourceOf(path)];
      if (this.#preparePatch(stored, patch, subresource).problems.length === 0)
        return { object: next as Draft, patch, subresource };
    }
    return undefined;
  }

  /** Extends a path to a leaf. The square root favors fields near the top, without starving large structs. */
  #descend(path: Path): Path {
    const choices = (path.at(-1)?.children ?? fieldsOf(this.resource.schema))
      .filter((node) => node.size > 0 && this.#values.choicesOf(node)?.length !== 0)
      .map((node) => ({ node, weight: Math.sqrt(node.size) }));
    let left = this.#random.float() * choices.reduce((sum, { weight }) => sum + weight, 0);
    const chosen = choices.find(({ weight }) => (left -= weight) < 0);
    return chosen === undefined ? path : this.#descend([...path, chosen.node]);
  }

  #adapt(object: unknown): JsonMap {
    return mapOf(this.#options.adapt?.(object as Draft) ?? object);
  }

  /** Does what a `create` step does, without storing the result. */
  #prepare(draft: JsonMap): Prepared {
    const { strategy, kind, namespaced } = this.resource;
    const assigned = { uid: 'uid', resourceVersion: '1', ...(namespaced && { namespace: 'default' }) };
    const metadata = { ...assigned, ...mapOf(draft['metadata']) };
    const given = { kind, apiVersion: apiVersionOf(this.resource), ...draft, metadata } as ApiObject;
    const object = strategy.prepareForCreate(strategy.applyDefaults(given), { nowMillis: 0 });
    const problems = strategy.validate(object);
    if (problems.length > 0 || !('status' in draft)) return { object, problems };
    return this.#preparePatch(object, { status: draft['status'] }, 'status');
  }

  #preparePatch(old: ApiObject, patch: JsonMap, subresource = ''): Prepared {
    const { strategy } = this.resource;
    const given = strategy.applyDefaults(applyMergePatch(old, patch) as ApiObject, old);
    return prepareUpdate(strategy, given, old, subresource, { nowMillis: 0 });
  }
}

function subresourceOf(path: Path): string | undefined {
  const text = path.at(-1)!.keys[0]!;
  if (text.startsWith('Pod.spec.ephemeralContainers')) return 'ephemeralcontainers';
  if (/^Pod\.spec\.(\w+\.)?(resources|resizePolicy)/.test(text)) return 'resize';
  return path[0]!.field.name === 'status' ? 'status' : undefined;
}
