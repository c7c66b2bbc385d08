import { conflict, invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { withEntries } from '../../api/managed/entries.ts';
import { trackUpdate } from '../../api/managed/tracking.ts';
import { validateObjectMetaUpdate } from '../../api/meta/object-meta.ts';
import type { Resource, WriteContext } from '../../api/meta/resource.ts';
import { ApiError } from '../../api/meta/status.ts';
import { withoutStoredErrors } from '../../api/validation/ratcheting.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ApiObject, NewObject, ObjectMeta } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import type { Platform } from '../../platform/platform.ts';
import type { AdmissionChain, AdmissionRequest } from '../admission/attributes.ts';
import { Conversions } from './conversions.ts';
import type { Kinds } from './conversions.ts';
import type { CompanionWrites } from './companion-writes.ts';
import { isTemplateController } from '../limits/controller-users.ts';
import { checkDependentSize, checkObjectSize, hasTooManyManagedFields } from '../limits/object-limits.ts';
import { objectVersionOf } from './object-version.ts';
import { uuid } from './uuid.ts';
import { withoutRepeatedOwners } from './owner-references.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import type { WriteOptions } from '../requests/write-options.ts';
import { writerOf } from './writer.ts';
import type { Sliced } from '../../base/sliced.ts';
import { runSliced } from '../../platform/step-pacer.ts';

/**
 * The part of the submitted object that an update applies: everything but the status, only the status, the
 * part that a subresource covers, or every field.
 */
export type UpdateScope = 'object' | 'status' | 'part' | 'raw';

export interface UpdateOptions extends WriteOptions {
  /** If unset, plugins cannot add changes to the transaction. */
  readonly companions?: CompanionWrites;
  readonly scope?: UpdateScope;
  /** The subresource as admission and managedFields see it. Empty for the object itself. */
  readonly subresource?: string;
  /**
   * How managedFields are updated: `tracked` computes them, `given` uses those of the new object, and
   * `forgotten` clears them.
   */
  readonly owners?: 'tracked' | 'given' | 'forgotten';
  /** If unset, admission sees the object itself. */
  readonly view?: View;
}

/** Presents an object as the kind of a subresource, such as Scale. */
export interface View {
  of(object: ApiObject): ApiObject;
  /** Applies a changed view to `object`. */
  into(object: ApiObject, view: ApiObject): ApiObject;
}

const identityView: View = { of: (object) => object, into: (_object, view) => view };

/** The body of a subresource request that is not the parent object itself. */
export interface SentObject {
  readonly operation: 'CREATE' | 'CONNECT';
  readonly subresource: string;
  readonly namespace: string | undefined;
  /** The name of the parent object. */
  readonly name: string;
  readonly object: ApiObject;
}

/**
 * Turns a submitted object into the one to store (rest.BeforeCreate and BeforeUpdate). It applies system
 * metadata, defaults, admission, the kind's strategy and validation. It writes nothing. Methods reject with
 * ApiError.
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

  /** Prepares a new object with the given name. */
  async create(
    body: NewObject<ApiObject>,
    name: string,
    namespace: string | undefined,
    options: UpdateOptions,
  ): Promise<ApiObject> {
    const { runStep } = options;
    const defaulted = await runStep(() => this.#withDefaults(this.#asNew(body, name, namespace), options));
    const given = await this.#withManagedFields(undefined, defaulted, options);
    const { name: givenName = '', generateName = '' } = body.metadata;
    const displayName = givenName === '' ? generateName : givenName;
    const place = { operation: 'CREATE', subresource: '', namespace, name } as const;
    const mutated = await this.#admission.mutate(
      this.#requestOf({ ...place, name: displayName || name }, options, given),
    );
    const admitted = await runStep(() => this.#admitted(mutated, given, options));
    const object = await runSliced(runStep, this.#prepareCreate(admitted, options));
    await this.#admission.validate(this.#requestOf(place, options, object));
    return object;
  }

  /** Prepares the update of `current` to `next`. */
  async update(next: ApiObject, current: ApiObject, options: UpdateOptions): Promise<ApiObject> {
    this.#checkResourceVersion(next, current);
    const { subresource = '', view = identityView, runStep } = options;
    const { namespace, name } = current.metadata;
    const place = { operation: 'UPDATE', subresource, namespace, name } as const;
    const old = view.of(current);
    const metadata = preserveSystemMetadata(next.metadata, current.metadata);
    const defaulted = await runStep(() => this.#withDefaults({ ...next, metadata }, options, current));
    const given = await this.#withManagedFields(current, defaulted, options);
    if (options.isAdmitted === true) return runSliced(runStep, this.#prepareUpdate(given, current, options));
    const mutated = view.into(
      given,
      await this.#admission.mutate(this.#requestOf(place, options, view.of(given), old)),
    );
    const admitted = await runStep(() => this.#admitted(mutated, given, options));
    const object = await runSliced(runStep, this.#prepareUpdate(admitted, current, options));
    await this.#admission.validate(this.#requestOf(place, options, view.of(object), old));
    return object;
  }

  /**
   * Runs admission on an object that is not stored: the body of a POST to a subresource, or the options of a
   * CONNECT.
   */
  async admit(sent: SentObject, options: WriteOptions): Promise<ApiObject> {
    const mutated = await this.#admission.mutate(this.#requestOf(sent, options, sent.object));
    await this.#admission.validate(this.#requestOf(sent, options, mutated));
    return mutated;
  }

  /** Applies defaults to an object that is within the size limits of its kind. */
  #withDefaults(
    object: ApiObject,
    { user, fieldManager, owners }: UpdateOptions,
    current?: ApiObject,
  ): ApiObject {
    const resource = this.#resource;
    const checkSize = isTemplateController(user, fieldManager) ? checkDependentSize : checkObjectSize;
    const isOversized = resource.isCustom !== true && checkSize(resource, object, current);
    const defaulted = resource.strategy.applyDefaults(object, current, owners === 'given');
    // The defaults of a custom resource can multiply its size. Those of an oversized object could raise its
    // limit with every update.
    if (resource.isCustom === true || isOversized) checkSize(resource, defaulted, current);
    return defaulted;
  }

  /** Restores the canonical form of an object after mutating admission. */
  #admitted(mutated: ApiObject, given: ApiObject, { warn, owners }: UpdateOptions): ApiObject {
    const object = withoutRepeatedOwners(mutated, warn, ' after mutating admission happens');
    return object === given
      ? given
      : this.#resource.strategy.applyDefaults(object, given, owners === 'given');
  }

  /** Runs validating admission for a deletion. */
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
    {
      dryRun,
      user,
      fieldManager,
      query,
      pathName,
      warn,
      annotate,
      onWebhookCall,
      runStep,
      companions,
    }: UpdateOptions,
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
      onWebhookCall,
      runStep,
      companions,
    };
  }

  /** Returns `next` with updated managedFields. */
  async #withManagedFields(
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
    const owned = await conversions
      .settled(() => runSliced(options.runStep, trackUpdate(live, object, resource.schema, writer)))
      .catch((error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
        // Only an apply fails if the object cannot be converted to a manager's version (`UpdateNoErrors`).
        return withEntries(object, []);
      });
    // As when the object is too large for the store, the write succeeds without managedFields.
    const isTooLarge = await options.runStep(() => hasTooManyManagedFields(owned, live));
    return (isTooLarge ? withEntries(owned, []) : owned) as unknown as ApiObject;
  }

  *#prepareCreate(object: ApiObject, options: UpdateOptions): Sliced<ApiObject> {
    const { strategy } = this.#resource;
    const prepared = strategy.prepareForCreate(object, this.#contextOf(options));
    yield;
    // A stored workload must still get its pods if its template violates a newer rule.
    const isFromTemplate = isTemplateController(options.user, options.fieldManager);
    const errors = strategy.validate(prepared).filter(({ isRatcheted }) => !(isRatcheted && isFromTemplate));
    this.#throwIfInvalid(prepared, yield* this.#withRuleErrors(errors, prepared));
    return prepared;
  }

  /** Adds the errors of the kind's CEL rules to those of its other validation. */
  *#withRuleErrors(
    errors: readonly FieldError[],
    object: ApiObject,
    old?: ApiObject,
    warn?: WriteOptions['warn'],
  ): Sliced<readonly FieldError[]> {
    const { strategy } = this.#resource;
    yield;
    return strategy.validateRules ? yield* strategy.validateRules(errors, object, old, warn) : errors;
  }

  *#prepareUpdate(object: ApiObject, current: ApiObject, options: UpdateOptions): Sliced<ApiObject> {
    const { scope = 'object', subresource = '', warn } = options;
    const { strategy } = this.#resource;
    if (scope === 'raw') return object;
    const validateStored = () => strategy.validateUpdate(current, current);
    if (scope === 'part') {
      assert(strategy.updatePart !== undefined, 'a kind with partial subresources must implement updatePart');
      const part = strategy.updatePart(subresource, object, current, this.#contextOf(options));
      this.#throwIfInvalidUpdate(part.object, current, withoutStoredErrors(part.problems, validateStored));
      return part.object;
    }
    if (scope === 'status') {
      assert(
        strategy.prepareForStatusUpdate !== undefined,
        'a kind with a status must implement prepareForStatusUpdate',
      );
      const prepared = strategy.prepareForStatusUpdate(object, current, this.#contextOf(options));
      yield;
      const errors = withoutStoredErrors(
        strategy.validateStatusUpdate?.(prepared, current) ?? [],
        validateStored,
      );
      this.#throwIfInvalidUpdate(
        prepared,
        current,
        yield* this.#withRuleErrors(errors, prepared, current, warn),
      );
      return prepared;
    }
    const prepared = strategy.prepareForUpdate(object, current);
    yield;
    const errors = withoutStoredErrors(strategy.validateUpdate(prepared, current), validateStored);
    this.#throwIfInvalidUpdate(
      prepared,
      current,
      yield* this.#withRuleErrors(errors, prepared, current, warn),
    );
    return prepared;
  }

  /** Adds the metadata that only the server sets (rest.BeforeCreate). */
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
    // The store assigns the resourceVersion later.
    return { ...body, metadata: metadata as ObjectMeta } as ApiObject;
  }

  /** Requires the current resourceVersion, unless it is omitted and the kind allows unconditional updates. */
  #checkResourceVersion(next: ApiObject, current: ApiObject): void {
    const { name, resourceVersion } = current.metadata;
    const given = objectVersionOf(next.metadata);
    if (given === '0') {
      if (this.#resource.strategy.allowUnconditionalUpdate) return;
      const { group, resource: kind } = this.#resource;
      // kube-apiserver names the resource here, although it names the kind elsewhere.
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

  /**
   * kube-apiserver validates metadata twice, in the registry and in the kind, so those causes are reported
   * twice.
   */
  #throwIfInvalidUpdate(object: ApiObject, current: ApiObject, errors: readonly FieldError[]): void {
    if (errors.length === 0) return;
    const { namespaced } = this.#resource;
    const common = validateObjectMetaUpdate(object as unknown as JsonMap, current as unknown as JsonMap, {
      plainFinalizers: true,
      namespaced,
      nameProblems: () => [],
    });
    this.#throwIfInvalid(object, [...common, ...errors]);
  }

  #throwIfInvalid(object: ApiObject, errors: readonly FieldError[]): void {
    if (errors.length > 0)
      throw invalid(this.#resource, (object.metadata as Partial<ObjectMeta>).name ?? '', errors);
  }
}

/**
 * Returns the metadata for an update, preserving the identity and deletion fields that clients cannot change.
 */
export function preserveSystemMetadata(next: Partial<ObjectMeta>, current: ObjectMeta): ObjectMeta {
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
