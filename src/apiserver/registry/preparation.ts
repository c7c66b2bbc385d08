import { conflict, invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { withEntries } from '../../api/managed/entries.ts';
import { trackUpdate } from '../../api/managed/tracking.ts';
import { validateObjectMetaUpdate } from '../../api/meta/object-meta.ts';
import type { Resource, WriteContext } from '../../api/meta/resource.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ApiObject, NewObject, ObjectMeta } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import type { Platform } from '../../platform/platform.ts';
import type { AdmissionChain, AdmissionRequest } from '../admission/attributes.ts';
import { Conversions } from './conversions.ts';
import type { Kinds } from './conversions.ts';
import type { Companions } from './companions.ts';
import { checkListItems } from './list-items.ts';
import { objectVersionOf } from './object-version.ts';
import { uuid } from './uuid.ts';
import { withoutRepeatedOwners } from './owner-references.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import type { WriteOptions } from '../requests/write-options.ts';
import { writerOf } from './writer.ts';

/** How much of what was sent counts: all but the status, the status alone, what the subresource is about, or every field. */
export type UpdateScope = 'object' | 'status' | 'part' | 'raw';

export interface UpdateOptions extends WriteOptions {
  /** Absent: nothing can be written with the object. */
  readonly companions?: Companions;
  readonly scope?: UpdateScope;
  /** As admission and managedFields know it; '' = the object itself. */
  readonly subresource?: string;
  /** `given`: who owns what after the write is in the new object already; `forgotten`: nobody owns anything after it. */
  readonly owners?: 'tracked' | 'given' | 'forgotten';
  /** Default: admission sees the object itself. */
  readonly view?: View;
}

/** An object as a subresource of another kind shows it: its Scale. */
export interface View {
  of(object: ApiObject): ApiObject;
  /** `object` with what its view says now. */
  into(object: ApiObject, shown: ApiObject): ApiObject;
}

const itself: View = { of: (object) => object, into: (_object, shown) => shown };

/** What is sent to a subresource of an object, and is not that object. */
export interface SentObject {
  readonly operation: 'CREATE' | 'CONNECT';
  readonly subresource: string;
  readonly namespace: string | undefined;
  /** Of the object that it is sent to. */
  readonly name: string;
  readonly object: ApiObject;
}

/**
 * Makes of what a client sent what will be stored (rest.BeforeCreate and BeforeUpdate): the server's metadata, defaults,
 * admission, the kind's strategy and its rules. Writes nothing. Rejects with ApiError.
 */
export class Preparation {
  readonly #platform: Platform;
  readonly #resource: Resource;
  readonly #admission: AdmissionChain;
  readonly #kinds: Kinds;

  constructor(platform: Platform, resource: Resource, admission: AdmissionChain, kinds: Kinds) {
    this.#platform = platform;
    this.#resource = resource;
    this.#admission = admission;
    this.#kinds = kinds;
  }

  /** A new object by that name. */
  async create(
    body: NewObject<ApiObject>,
    name: string,
    namespace: string | undefined,
    options: UpdateOptions,
  ): Promise<ApiObject> {
    const { strategy, isCustom } = this.#resource;
    if (isCustom !== true) checkListItems(body);
    const given = await this.#withOwners(
      undefined,
      strategy.applyDefaults(this.#asNew(body, name, namespace)),
      options,
    );
    const { name: givenName = '', generateName = '' } = body.metadata;
    const shownName = givenName === '' ? generateName : givenName;
    const place = { operation: 'CREATE', subresource: '', namespace, name } as const;
    const mutated = await this.#admission.mutate(
      this.#requestOf({ ...place, name: shownName || name }, options, given),
    );
    const object = strategy.prepareForCreate(
      this.#admitted(mutated, given, options),
      this.#contextOf(options),
    );
    this.#refuseInvalid(object, strategy.validate(object));
    await this.#admission.validate(this.#requestOf(place, options, object));
    return object;
  }

  /** What `current` becomes when `next` is written. */
  async update(next: ApiObject, current: ApiObject, options: UpdateOptions): Promise<ApiObject> {
    this.#checkResourceVersion(next, current);
    const { subresource = '', view = itself } = options;
    const { strategy, isCustom } = this.#resource;
    if (isCustom !== true) checkListItems(next, current);
    const { namespace, name } = current.metadata;
    const place = { operation: 'UPDATE', subresource, namespace, name } as const;
    const old = view.of(current);
    const defaulted = strategy.applyDefaults(
      { ...next, metadata: keepSystemMetadata(next.metadata, current.metadata) },
      current,
    );
    const given = await this.#withOwners(current, defaulted, options);
    if (options.isAdmitted === true) return this.#prepareUpdate(given, current, options);
    const mutated = view.into(
      given,
      await this.#admission.mutate(this.#requestOf(place, options, view.of(given), old)),
    );
    const object = this.#prepareUpdate(this.#admitted(mutated, given, options), current, options);
    await this.#admission.validate(this.#requestOf(place, options, view.of(object), old));
    return object;
  }

  /** What plugins make of an object that is not stored: the body of a POST to a subresource, or the options of a connection. */
  async admit(sent: SentObject, options: WriteOptions): Promise<ApiObject> {
    const mutated = await this.#admission.mutate(this.#requestOf(sent, options, sent.object));
    await this.#admission.validate(this.#requestOf(sent, options, mutated));
    return mutated;
  }

  /** What admission made of `given`, in canonical form again. */
  #admitted(mutated: ApiObject, given: ApiObject, { warn }: WriteOptions): ApiObject {
    const object = withoutRepeatedOwners(mutated, warn, ' after mutating admission happens');
    return object === given ? given : this.#resource.strategy.applyDefaults(object, given);
  }

  /** Whether the object may be deleted. */
  async admitDeletion(current: ApiObject, deletion: DeleteOptions, options: WriteOptions): Promise<void> {
    if (options.isAdmitted === true) return;
    const { namespace, name } = current.metadata;
    const place = { operation: 'DELETE', subresource: '', namespace, name } as const;
    await this.#admission.validate({ ...this.#requestOf(place, options, undefined, current), deletion });
  }

  #contextOf({ user }: WriteOptions): WriteContext {
    return { nowMillis: this.#platform.clock.wallMillis(), user };
  }

  #requestOf<T extends ApiObject | undefined>(
    {
      operation,
      subresource,
      namespace,
      name,
    }: Pick<AdmissionRequest, 'operation' | 'subresource' | 'namespace' | 'name'>,
    { dryRun, user, fieldManager, query, pathName, warn, annotate, companions }: UpdateOptions,
    object: T,
    old?: ApiObject,
  ): AdmissionRequest & { readonly object: T } {
    const resource = this.#resource;
    return {
      operation,
      resource,
      subresource,
      namespace,
      name,
      object,
      old,
      dryRun,
      user,
      fieldManager,
      query,
      pathName,
      warn,
      annotate,
      companions,
    };
  }

  /** `next` with who owns what in it after the write. */
  async #withOwners(
    current: ApiObject | undefined,
    next: ApiObject,
    options: UpdateOptions,
  ): Promise<ApiObject> {
    if (options.owners === 'given') return next;
    const object = next as unknown as JsonMap;
    if (options.owners === 'forgotten') return withEntries(object, []) as unknown as ApiObject;
    const resource = this.#resource;
    const conversions = new Conversions(this.#kinds, resource);
    const writer = {
      ...writerOf(resource, resource, options, this.#platform.clock.wallMillis()),
      inVersion: conversions.inVersion,
    };
    const live = current as unknown as JsonMap | undefined;
    const owned = await conversions.settled(() => trackUpdate(live, object, resource.schema, writer));
    return owned as unknown as ApiObject;
  }

  #prepareUpdate(object: ApiObject, current: ApiObject, options: UpdateOptions): ApiObject {
    const { scope = 'object', subresource = '', warn } = options;
    const { strategy } = this.#resource;
    if (scope === 'raw') return object;
    if (scope === 'part') {
      assert(strategy.updatePart !== undefined, 'a kind with parts has a strategy for them');
      const part = strategy.updatePart(subresource, object, current, this.#contextOf(options));
      this.#refuseUpdate(part.object, current, part.problems);
      return part.object;
    }
    if (scope === 'status') {
      assert(strategy.prepareForStatusUpdate !== undefined, 'a kind with a status has a status strategy');
      const prepared = strategy.prepareForStatusUpdate(object, current, this.#contextOf(options));
      this.#refuseUpdate(prepared, current, strategy.validateStatusUpdate?.(prepared, current, warn) ?? []);
      return prepared;
    }
    const prepared = strategy.prepareForUpdate(object, current);
    this.#refuseUpdate(prepared, current, strategy.validateUpdate(prepared, current, warn));
    return prepared;
  }

  /** What the client sent, with the metadata that only the server sets (rest.BeforeCreate). */
  #asNew(body: NewObject<ApiObject>, name: string, namespace: string | undefined): ApiObject {
    const {
      name: _name,
      namespace: _namespace,
      deletionTimestamp: _deletion,
      deletionGracePeriodSeconds: _grace,
      resourceVersion: _version,
      ...rest
    } = body.metadata;
    const metadata = {
      ...rest,
      name,
      ...(namespace !== undefined && { namespace }),
      uid: uuid(this.#platform.random),
      creationTimestamp: formatTime(this.#platform.clock.wallMillis()),
    };
    // No resourceVersion yet: the store gives it.
    return { ...body, metadata: metadata as ObjectMeta } as ApiObject;
  }

  /** An update may be of any state only where its kind allows that. */
  #checkResourceVersion(next: ApiObject, current: ApiObject): void {
    const { name, resourceVersion } = current.metadata;
    const given = objectVersionOf(next.metadata);
    if (given === '0') {
      if (this.#resource.strategy.allowUnconditionalUpdate) return;
      const { group, resource: kind } = this.#resource;
      // The real server names the resource here, where elsewhere it names the kind.
      throw invalid({ group, kind }, name, [
        {
          type: 'Invalid',
          field: 'metadata.resourceVersion',
          value: 0,
          detail: 'must be specified for an update',
        },
      ]);
    }
    if (given !== resourceVersion) throw conflict(this.#resource, name);
  }

  /** The rules for metadata are asked twice, by the registry and by the kind, and so are the causes told. */
  #refuseUpdate(object: ApiObject, current: ApiObject, errors: readonly FieldError[]): void {
    if (errors.length === 0) return;
    const { namespaced } = this.#resource;
    const common = validateObjectMetaUpdate(object as unknown as JsonMap, current as unknown as JsonMap, {
      plainFinalizers: true,
      namespaced,
      nameProblems: () => [],
    });
    this.#refuseInvalid(object, [...common, ...errors]);
  }

  #refuseInvalid(object: ApiObject, errors: readonly FieldError[]): void {
    if (errors.length > 0)
      throw invalid(this.#resource, (object.metadata as Partial<ObjectMeta>).name ?? '', errors);
  }
}

/** The metadata of an update: what identifies and ends the object is not the client's to change. */
function keepSystemMetadata(next: Partial<ObjectMeta>, current: ObjectMeta): ObjectMeta {
  const { generation: _, ...rest } = next;
  const { name, namespace, uid, creationTimestamp, resourceVersion } = current;
  return {
    ...rest,
    name,
    ...(namespace !== undefined && { namespace }),
    uid: next.uid || uid,
    creationTimestamp,
    resourceVersion,
    ...(current.generation !== undefined && { generation: current.generation }),
    ...(current.deletionTimestamp !== undefined && { deletionTimestamp: current.deletionTimestamp }),
    ...(current.deletionGracePeriodSeconds !== undefined && {
      deletionGracePeriodSeconds: current.deletionGracePeriodSeconds,
    }),
  };
}
