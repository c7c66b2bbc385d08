import { methodNotAllowed, unknownResource } from '../../api/meta/errors.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { partialMetadata } from '../../api/meta/table.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Platform } from '../../platform/platform.ts';
import type { User } from '../authentication/user.ts';
import { asObjectOf, decodeBody, schemaTypeOf } from '../requests/body.ts';
import type { ResourceRequest } from '../requests/request-info.ts';
import { valueResponse, withWarnings } from '../requests/responses.ts';
import { negotiate } from '../serialization/negotiation.ts';
import { managerOf, writeParametersOf } from '../requests/write-options.ts';
import { completeObject, withFieldManager } from './review-objects.ts';
import { readObjects } from './read-objects.ts';
import type { ReviewResource, VirtualResource } from './virtual-resource.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';

/** Serves HTTP requests for virtual resources. */
export class VirtualHandler {
  /** The resources that are always served. */
  readonly served: readonly ServedResource[];
  readonly #platform: Platform;
  readonly #resources: readonly VirtualResource[];
  #conditional: readonly ServedResource[] = [];

  constructor(platform: Platform, resources: readonly VirtualResource[]) {
    this.#platform = platform;
    this.#resources = resources;
    this.served = resources.filter((one) => !isConditional(one)).map(({ served }) => served);
  }

  /** The conditional resources that are currently served. The array is replaced when they change. */
  get conditional(): readonly ServedResource[] {
    const now = this.#resources
      .filter((one) => isConditional(one) && isCurrentlyServed(one))
      .map(({ served }) => served);
    const isSame =
      now.length === this.#conditional.length && now.every((one, i) => one === this.#conditional[i]);
    return isSame ? this.#conditional : (this.#conditional = now);
  }

  find({ group, version, resource }: ResourceRequest): VirtualResource | undefined {
    return this.#resources.find(
      (one) => one.served.resource === resource && isIn(one, group, version) && isCurrentlyServed(one),
    );
  }

  serves(group: string, version: string): boolean {
    return this.#resources.some((one) => isIn(one, group, version) && isCurrentlyServed(one));
  }

  /** Rejects with ApiError. */
  async handle(
    resource: VirtualResource,
    request: HttpServerRequest,
    info: ResourceRequest,
    user: User,
    runStep: StepRunner,
  ): Promise<HttpResponse> {
    if (info.subresource !== undefined) throw unknownResource();
    const { namespaced } = resource.served;
    const isList = 'read' in resource && info.verb === 'list';
    if (namespaced !== (info.namespace !== undefined) && !(namespaced && isList)) throw methodNotAllowed();
    return 'create' in resource
      ? runStep(() => this.#review(resource, request, info, user, runStep))
      : readObjects(resource, request, info, () => this.#platform.clock.wallMillis());
  }

  async #review(
    { served, create }: ReviewResource,
    request: HttpServerRequest,
    info: ResourceRequest,
    user: User,
    runStep: StepRunner,
  ): Promise<HttpResponse> {
    const { namespace, query } = info;
    if (info.verb !== 'create' || info.name !== undefined) throw methodNotAllowed();
    const representation = negotiate(request, query, { shape: 'object', isCustom: false, hasTable: false });
    const { fieldValidation, fieldManager } = writeParametersOf(query, 'create');
    const decoded = decodeBody(request, schemaTypeOf(served), fieldValidation);
    const submitted = asObjectOf(served, decoded.object, { namespace }) as unknown as JsonMap;
    const nowMillis = this.#platform.clock.wallMillis();
    const manager = fieldManager || managerOf(request.headers['user-agent']);
    const object = withFieldManager(submitted, served, { manager, subresource: '', nowMillis });
    const review = await create({ object, user, nowMillis });
    return runStep(() => {
      const result = completeObject(review, served);
      const { form, metaVersion, serializer } = representation;
      const presented =
        form === 'metadata' ? partialMetadata(result as unknown as ApiObject, metaVersion) : result;
      return withWarnings(valueResponse(201, presented, serializer), new Set(decoded.warnings));
    });
  }
}

function isIn({ served }: VirtualResource, group: string, version: string): boolean {
  return served.group === group && served.version === version;
}

function isConditional(resource: VirtualResource): boolean {
  return 'isServed' in resource;
}

function isCurrentlyServed(resource: VirtualResource): boolean {
  return !('isServed' in resource) || resource.isServed?.() === true;
}
