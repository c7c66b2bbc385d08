import { isMap, mapOf, sortedJson } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { PodTemplateSpec } from '../../api/types/pod.ts';
import type { ControllerRevision, RevisionedOwner } from '../../api/types/apps.ts';
import { compareStrings } from '../../base/order.ts';
import type { ResourceClient, ResourceRef } from '../../client/api-client.ts';
import { controllerRevisions } from '../../client/resources.ts';
import { keyOf } from '../../client/informer.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { ControllerContext } from '../controller.ts';
import { Dependents } from '../dependents.ts';
import { controllerOf, controllerReference } from '../ownership.ts';
import { forEachParallel } from '../reconcile-loop.ts';
import { recheckCreation } from '../triggers.ts';
import { isSameTemplate, templateHash, templateSelector } from './template-hash.ts';

/** Maximum number of names to try for a template. Each retry implies a collision of 32-bit hashes. */
const namesMax = 16;

export interface Templates {
  /** The revision of the current template. */
  readonly update: ControllerRevision;
  /** All revisions, oldest first. `update` is the last. */
  readonly all: readonly ControllerRevision[];
  /** The value to store in the owner's status. */
  readonly collisionCount: number;
}

/**
 * Stores an owner's templates as ControllerRevisions, which `kubectl rollout undo` restores
 * (controller_history.go).
 */
export class TemplateHistory<O extends RevisionedOwner> {
  /** The owner's revisions. This also registers the handlers that enqueue the owner. */
  readonly revisions: Dependents<O, ControllerRevision>;
  readonly #client: ResourceClient<ControllerRevision>;
  readonly #queue: WorkQueue;
  readonly #hashLabel: string;

  /** `hashLabel` is the label that holds a revision's template hash. */
  constructor(context: ControllerContext, queue: WorkQueue, owners: ResourceRef<O>, hashLabel: string) {
    this.#client = context.client.resource(controllerRevisions);
    this.#queue = queue;
    this.#hashLabel = hashLabel;
    this.revisions = new Dependents(context, queue, {
      owners,
      dependents: controllerRevisions,
      selectorOf: ({ spec }) => spec.selector,
    });
  }

  /**
   * Returns all revisions, with the current template last. Its revision is created if new, or renumbered if
   * reused.
   */
  async sync(owner: O): Promise<Templates> {
    const cached = await this.revisions.claim(owner);
    const isKnown = cached.some((each) => hasTemplate(each, owner.spec.template));
    if (!isKnown) recheckCreation(this.#queue, keyOf(owner));
    const existing = [...cached, ...(isKnown ? [] : await this.#findUncached(owner))].toSorted(byAge);
    const last = existing.at(-1);
    const same = existing.findLast((each) => hasTemplate(each, owner.spec.template));
    const collisionCount = owner.status?.collisionCount ?? 0;
    if (same !== undefined && same === last) return { update: same, all: existing, collisionCount };
    const revision = (last?.revision ?? 0) + 1;
    if (same === undefined) return this.#create(owner, existing, revision, collisionCount);
    const update = await this.#client.update({ ...same, revision });
    return { update, all: [...existing.filter((each) => each !== same), update], collisionCount };
  }

  /**
   * Deletes the oldest revisions beyond the history limit. Those named in `inUse` are retained and not
   * counted.
   */
  async prune({ spec }: O, { all }: Templates, inUse: ReadonlySet<string>): Promise<void> {
    const unused = all.filter(({ metadata }) => !inUse.has(metadata.name));
    const excess = unused.slice(0, Math.max(0, unused.length - (spec.revisionHistoryLimit ?? 10)));
    await forEachParallel(excess, async ({ metadata: { name, namespace = '', uid } }) => {
      try {
        await this.#client.delete(name, { namespace, uid });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    });
  }

  /**
   * Asks the server for the owner's revision of its current template. A name that collided may have become free
   * since then, so `#create` could give the template a second hash, which would replace all pods.
   */
  async #findUncached({
    metadata: { namespace = '', uid },
    spec: { template },
  }: O): Promise<ControllerRevision[]> {
    const labelSelector = templateSelector(template, this.#hashLabel);
    const { items } = await this.#client.list({ namespace, labelSelector });
    return items.filter((each) => controllerOf(each)?.uid === uid && hasTemplate(each, template));
  }

  async #create(
    owner: O,
    existing: readonly ControllerRevision[],
    revision: number,
    firstCount: number,
  ): Promise<Templates> {
    const { template } = owner.spec;
    const { name, namespace = '', annotations } = owner.metadata;
    for (let collisionCount = firstCount; ; collisionCount++) {
      const hash = templateHash(template, collisionCount);
      const onCreateError = async (error: unknown): Promise<ControllerRevision | undefined> => {
        if (!isApiError(error, 'AlreadyExists') || collisionCount >= firstCount + namesMax) throw error;
        const found = await this.#client.get(`${name}-${hash}`, namespace);
        // As in Kubernetes, its owner does not matter, because a second hash would replace all pods.
        return hasTemplate(found, template) ? found : undefined;
      };
      const update = await this.#client
        .create({
          apiVersion: 'apps/v1',
          kind: 'ControllerRevision',
          metadata: {
            name: `${name}-${hash}`,
            namespace,
            labels: { ...template.metadata?.labels, [this.#hashLabel]: hash },
            ...(annotations === undefined ? {} : { annotations }),
            ownerReferences: [controllerReference(owner)],
          },
          data: patchOf(template),
          revision,
        })
        .catch(onCreateError);
      if (update !== undefined) return { update, all: [...existing, update], collisionCount };
    }
  }
}

/**
 * Returns the strategic merge patch that restores a template. Its keys are sorted, because Go clients find
 * the current revision by comparing these bytes with their own encoding of the template.
 */
function patchOf(template: PodTemplateSpec): ControllerRevision['data'] {
  return JSON.parse(sortedJson({ spec: { template: { ...template, $patch: 'replace' } } }));
}

/** Returns the template stored in a revision. */
export function templateOf({ data }: ControllerRevision): PodTemplateSpec | undefined {
  const template = mapOf(mapOf(mapOf(data)['spec'])['template']);
  const { $patch: _, ...rest } = template;
  return isMap(rest['spec']) ? (rest as unknown as PodTemplateSpec) : undefined;
}

function hasTemplate(revision: ControllerRevision, template: PodTemplateSpec): boolean {
  const stored = templateOf(revision);
  return stored !== undefined && isSameTemplate(stored, template);
}

function byAge(a: ControllerRevision, b: ControllerRevision): number {
  return (
    a.revision - b.revision ||
    compareStrings(a.metadata.creationTimestamp, b.metadata.creationTimestamp) ||
    compareStrings(a.metadata.name, b.metadata.name)
  );
}
