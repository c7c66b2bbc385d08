import { badRequest, methodNotAllowed, unknownResource } from '../../api/meta/errors.ts';
import type { Resource, Verb } from '../../api/meta/resource.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { User } from '../authentication/user.ts';
import type { ApiResponse } from './held-memory.ts';
import { parseListOptions, resourceVersionOf } from './list-options.ts';
import type { ResourceRequest } from './request-info.ts';
import { ResourceCall } from './resource-call.ts';
import type { ServerParts } from './resource-call.ts';
import { errorResponse, withWarnings } from './responses.ts';
import type { RequestObserver } from './write-options.ts';
import { negotiate, negotiateOrJson } from '../serialization/negotiation.ts';
import { presentationOf } from '../serialization/presentation.ts';
import { scaleTable } from '../subresources/scale.ts';
import { subresourceHandlers } from '../subresources/subresources.ts';
import { startWatch } from '../watch/watch-handler.ts';
import { watchResponse } from '../watch/watch-response.ts';

/** The resources whose DELETE returns the object even if it is removed at once (ReturnDeletedObject). */
const returnsDeleted: ReadonlySet<string> = new Set([
  'csidrivers',
  'csinodes',
  'deviceclasses',
  'namespaces',
  'persistentvolumeclaims',
  'persistentvolumes',
  'pods',
  'podtemplates',
  'resourceclaims',
  'resourceclaimtemplates',
  'resourcequotas',
  'resourceslices',
  'serviceaccounts',
  'services',
  'storageclasses',
  'volumeattachments',
  'volumeattributesclasses',
]);

/** Serves HTTP requests for stored resources and their subresources. */
export class ResourceHandler {
  readonly #parts: ServerParts;

  constructor(parts: ServerParts) {
    this.#parts = parts;
  }

  /** Reports whether any resource is served in the group version. */
  serves(group: string, version: string): boolean {
    return this.#parts.registries.resources.some((one) => one.group === group && one.version === version);
  }

  /** Rejects with ApiError and EtcdError. */
  async handle(
    request: HttpServerRequest,
    info: ResourceRequest,
    user: User,
    observer: RequestObserver,
  ): Promise<HttpResponse> {
    const { registries, platform } = this.#parts;
    const resource = registries.find(info.group, info.version, info.resource);
    if (resource === undefined) throw unknownResource();
    const isCreation = info.verb === 'create' && info.subresource === undefined;
    const isChange = info.verb === 'update' || info.verb === 'patch';
    if (
      (info.verb === undefined && !isProxiedOptionsRequest(info)) ||
      (isCreation && info.name !== undefined) ||
      (isChange && info.name === undefined)
    ) {
      throw methodNotAllowed();
    }
    // A namespaced resource requires a namespace, except for lists and watches.
    const spansAll = info.verb === 'list' || info.verb === 'watch';
    const misplaced = resource.namespaced
      ? info.namespace === undefined && !spansAll
      : info.namespace !== undefined;
    if (misplaced) throw info.name === undefined ? methodNotAllowed() : unknownResource();
    const call = new ResourceCall(this.#parts, {
      request,
      info,
      user,
      observer,
      registry: registries.of(resource),
      presentation: presentationOf(
        negotiateRepresentation(request, info, resource),
        info.subresource === 'scale' ? scaleTable : resource,
        info.query,
        () => platform.clock.wallMillis(),
      ),
    });
    if (resource.deprecation !== undefined) call.warnings.add(resource.deprecation);
    const { subresource } = info;
    try {
      const response =
        subresource === undefined ? this.#handleObject(call) : this.#handleSubresource(call, subresource);
      return withWarnings(await response, call.warnings);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // Error responses carry warnings too.
      return withWarnings(errorResponse(error, call.serializer), call.warnings);
    }
  }

  async #handleObject(call: ResourceCall): Promise<ApiResponse> {
    const { info, registry } = call;
    const { resource } = registry;
    requireVerb(resource.verbs, info.verb);
    checkName(info.name);
    switch (info.verb) {
      case 'get': {
        const version = resourceVersionOf(info.query.get('resourceVersion'));
        return call.respond(await registry.read(info.namespace, call.name, version));
      }
      case 'list': {
        const options = await call.runStep(() => parseListOptions(info.query, resource, info, 'list'));
        const result = await registry.list(options, call.runStep);
        return call.respondWithList(result);
      }
      case 'watch': {
        const options = parseListOptions(info.query, resource, info, 'watch');
        const { platform, watchSecondsMin } = this.#parts;
        const body = await startWatch(platform, registry, options, call.presentation, watchSecondsMin);
        return { ...watchResponse(call.request, call.serializer, body), contents: body };
      }
      case 'create': {
        const body = await call.runStep(() => call.objectIn(resource));
        const object = await registry.create(body, info.namespace, call.writeOptions);
        await call.addWarningsFor(object);
        return call.respond(object, 201);
      }
      case 'update':
      case 'patch':
        return call.write();
      case 'delete': {
        const deletion = await call.runStep(() => call.deleteOptions());
        const { object, removed } = await registry.delete(
          info.namespace,
          call.name,
          deletion,
          call.writeOptionsForDelete(deletion),
        );
        if (!removed) return call.respond(object, deletion.orphanDependents === false ? 202 : 200);
        return resource.isCustom !== true && returnsDeleted.has(resource.resource)
          ? call.respond(object)
          : call.respondDeleted(object);
      }
      case 'deletecollection': {
        const selection = parseListOptions(info.query, resource, info, 'list');
        const deletion = await call.runStep(() => call.deleteOptions());
        return call.respondWithList(
          await registry.deleteCollection(selection, deletion, call.writeOptionsForDelete(deletion)),
        );
      }
    }
  }

  async #handleSubresource(call: ResourceCall, name: string): Promise<HttpResponse> {
    const { info, registry } = call;
    const { resource, subresources } = registry.resource;
    const subresource = subresources.find((one) => one.name === name);
    if (subresource === undefined || info.name === undefined) throw unknownResource();
    if (!isProxiedOptionsRequest(info)) requireVerb(subresource.verbs, info.verb);
    checkName(info.name);
    const handle = subresourceHandlers[`${resource}/${name}`] ?? subresourceHandlers[name];
    if (handle === undefined) throw unknownResource();
    return handle(call, subresource);
  }
}

/** Subresources with their own response format. Only their errors use content negotiation. */
const streamed: ReadonlySet<string | undefined> = new Set(['attach', 'exec', 'log', 'portforward', 'proxy']);

/** The groups in which kube-apiserver has no Table for `status`. */
const withoutStatusTable: ReadonlySet<string> = new Set([
  'apiextensions.k8s.io',
  'apiregistration.k8s.io',
  'resource.k8s.io',
]);

function hasTable({ group, subresource }: ResourceRequest): boolean {
  if (subresource === 'status') return !withoutStatusTable.has(group);
  return subresource === undefined || subresource === 'scale';
}

/** Negotiates the representation of the response. Streams cannot be tables or metadata. */
function negotiateRepresentation(
  request: HttpServerRequest,
  info: ResourceRequest,
  { isCustom = false }: Resource,
) {
  if (streamed.has(info.subresource)) {
    return { form: 'object', serializer: negotiateOrJson(request, info.query) } as const;
  }
  const shape = info.verb === 'list' || info.verb === 'watch' ? info.verb : 'object';
  return negotiate(request, info.query, { shape, isCustom, hasTable: hasTable(info) });
}

/** OPTIONS maps to no verb, so only users who are allowed all verbs get this far. */
function isProxiedOptionsRequest({ method, subresource }: ResourceRequest): boolean {
  return method === 'OPTIONS' && subresource === 'proxy';
}

function requireVerb(verbs: readonly Verb[], verb: Verb | undefined): asserts verb is Verb {
  if (verb === undefined || !verbs.includes(verb)) throw methodNotAllowed();
}

/** Rejects a name that is not a valid path segment, before any lookup. */
function checkName(name: string | undefined): void {
  if (name === '.' || name === '..')
    throw badRequest(`invalid resource name "${name}": [may not be '${name}']`);
  if (name?.includes('%') === true)
    throw badRequest(`invalid resource name "${name}": [may not contain '%']`);
}
