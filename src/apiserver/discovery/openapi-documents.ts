import type { JsonMap } from '../../api/formats/json.ts';
import type { ExtensionSchemas } from '../../api/openapi/extension-schemas.ts';
import { groupVersionPath } from '../../api/openapi/names.ts';
import { openApiV2, openApiV3Document, openApiV3Paths } from '../../api/openapi/openapi.ts';
import {
  encodeOpenApiV2,
  openApiV2ProtobufRange,
  openApiV2ProtobufType,
} from '../../api/openapi/protobuf.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import { json } from '../serialization/json.ts';
import { negotiateMediaType } from '../serialization/negotiation.ts';
import { Document, matchesEtag, notModified } from './document.ts';

/** An /openapi/v3 document and the resources that it was built from. */
interface BuiltDocument {
  readonly resources: readonly ServedResource[];
  readonly document: Document;
}

const yearMillis = 365 * 24 * 3_600_000;

/**
 * Serves the OpenAPI documents. Each group version's document is cached until that group version changes, so
 * a new custom resource rebuilds only one of them.
 */
export class OpenApiDocuments {
  readonly #built = new Map<string, BuiltDocument>();
  #resources: readonly ServedResource[] = [];
  #foreign: readonly ExtensionSchemas[] = [];
  #changedMillis = 0;
  #paths: readonly string[] = [];
  #index: Document | undefined;
  #v2: Document | undefined;
  #v2Protobuf: Uint8Array | undefined;

  update(resources: readonly ServedResource[], nowMillis: number): void {
    this.#resources = resources;
    this.#changedMillis = nowMillis;
    this.#paths = openApiV3Paths(resources);
    for (const path of this.#built.keys()) if (!this.#paths.includes(path)) this.#built.delete(path);
    this.#index = undefined;
    this.#forgetV2();
  }

  /**
   * Serves GET /openapi/v2, one document for all resources. An extension server's schemas take precedence for
   * its group version.
   */
  handleV2(request: HttpRequest, query: URLSearchParams, foreign: readonly ExtensionSchemas[]): HttpResponse {
    if (foreign !== this.#foreign) {
      this.#foreign = foreign;
      this.#forgetV2();
    }
    const offered = [json.contentType, openApiV2ProtobufRange, openApiV2ProtobufType];
    const wantsProtobuf = negotiateMediaType(request, offered) !== json.contentType;
    this.#v2 ??= new Document(openApiV2(this.#resources, foreign));
    const type = wantsProtobuf ? { 'content-type': openApiV2ProtobufType } : {};
    const response = this.#cached(request, query, this.#v2, type);
    if (!wantsProtobuf || response.status !== 200) return response;
    this.#v2Protobuf ??= encodeOpenApiV2(this.#v2.value);
    return { ...response, body: this.#v2Protobuf };
  }

  /** Serves the path `below` /openapi, except for v2. Returns undefined if there is no such document. */
  handle(
    request: HttpRequest,
    below: string,
    query: URLSearchParams,
    nowMillis: number,
  ): HttpResponse | undefined {
    if (below === 'v3') {
      this.#index ??= new Document({ paths: this.#entries() });
      // The body is JSON, but clients expect the content type that kube-apiserver sends.
      return this.#cached(request, query, this.#index, { 'content-type': 'text/plain; charset=utf-8' });
    }
    const path = below.startsWith('v3/') ? below.slice('v3/'.length) : '';
    const document = this.#document(path);
    if (document === undefined) return undefined;
    negotiateMediaType(request, [json.contentType]);
    const requestedHash = query.get('hash');
    if (requestedHash === null || requestedHash === '') return this.#cached(request, query, document, {});
    if (requestedHash !== document.hash) {
      const headers = { 'content-type': 'application/json', location: urlOf(path, document) };
      return { status: 301, headers, body: new Uint8Array(0) };
    }
    // A document that is requested by its hash never changes.
    return this.#cached(request, query, document, {
      'cache-control': 'public, immutable',
      expires: httpDate(nowMillis + yearMillis),
    });
  }

  #forgetV2(): void {
    this.#v2 = undefined;
    this.#v2Protobuf = undefined;
  }

  #entries(): JsonMap {
    return Object.fromEntries(
      this.#paths.map((path) => [path, { serverRelativeURL: urlOf(path, this.#document(path)!) }]),
    );
  }

  #document(path: string): Document | undefined {
    if (!this.#paths.includes(path)) return undefined;
    const served = this.#resources.filter((resource) => groupVersionPath(resource) === path);
    const known = this.#built.get(path);
    if (known !== undefined && isSame(known.resources, served)) return known.document;
    const document = new Document(openApiV3Document(served, path) as JsonMap);
    this.#built.set(path, { resources: served, document });
    return document;
  }

  #cached(
    request: HttpRequest,
    query: URLSearchParams,
    document: Document,
    more: HttpResponse['headers'],
  ): HttpResponse {
    const etag = `"${document.hash}"`;
    const headers = { etag, 'last-modified': httpDate(this.#changedMillis), vary: 'Accept', ...more };
    const since = Date.parse(request.headers['if-modified-since'] ?? '');
    const isCurrent =
      request.headers['if-none-match'] === undefined
        ? since >= Math.floor(this.#changedMillis / 1000) * 1000
        : matchesEtag(request, etag);
    return isCurrent ? notModified(headers) : document.respond(request, query, headers);
  }
}

function urlOf(path: string, { hash }: Document): string {
  return `/openapi/v3/${path}?hash=${hash}`;
}

function isSame(a: readonly ServedResource[], b: readonly ServedResource[]): boolean {
  return a.length === b.length && a.every((resource, index) => resource === b[index]);
}

function httpDate(millis: number): string {
  return new Date(millis).toUTCString();
}
