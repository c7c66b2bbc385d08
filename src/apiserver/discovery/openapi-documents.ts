import type { ExtensionSchemas } from '../../api/openapi/extension-schemas.ts';
import { groupVersionPath } from '../../api/openapi/names.ts';
import { openApiV2, openApiV3Document, openApiV3Paths } from '../../api/openapi/openapi.ts';
import { v2Json, v3Json } from '../../api/openapi/outline.ts';
import type { Outline } from '../../api/openapi/outline.ts';
import { openApiV2ProtobufRange, openApiV2ProtobufType, v2Protobuf } from '../../api/openapi/protobuf.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { must } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import { equalItems } from '../../base/lists.ts';
import type { Sliced } from '../../base/sliced.ts';
import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import { runSliced } from '../../platform/step-pacer.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';
import { json } from '../serialization/json.ts';
import { negotiateMediaType } from '../serialization/negotiation.ts';
import { Document, matchesEtag, notModified } from './document.ts';
import { PartCache } from './part-cache.ts';
import { SlicedDocument } from './sliced-document.ts';
import type { DocumentVersion } from './sliced-document.ts';

/** An /openapi/v3 document and the resources that it describes. */
interface V3Document {
  readonly document: SlicedDocument;
  readonly resources: readonly ServedResource[];
  /** Built on first use. */
  outline?: Outline;
}

type Headers = HttpResponse['headers'];

const yearMillis = 365 * 24 * 3_600_000;
/** Enough for /openapi/v2 in one encoding with about 200 definitions of common add-ons. */
const cachedBytesMax = defineLimit('apiserver.openapi-cache-bytes', 32 * 1024 * 1024, [1024, 1024 * 1024]);

/** Serves the OpenAPI documents. A changed definition causes only its own parts to be encoded again. */
export class OpenApiDocuments {
  readonly #cache = new PartCache(cachedBytesMax.value);
  readonly #v2Json = new SlicedDocument(v2Json, this.#cache);
  readonly #v2Protobuf = new SlicedDocument(v2Protobuf, this.#cache);
  #v2: { readonly outline: Outline; readonly foreign: readonly ExtensionSchemas[] } | undefined;
  /** Keyed by path, and replaced when the resources change. */
  #v3: ReadonlyMap<string, V3Document> = new Map();
  #index: Document | undefined;
  #resources: readonly ServedResource[] = [];
  #changedMillis = 0;

  update(resources: readonly ServedResource[], nowMillis: number): void {
    const byPath = Map.groupBy(resources, groupVersionPath);
    const v3 = new Map<string, V3Document>();
    for (const path of openApiV3Paths(resources)) {
      const served = byPath.get(path) ?? [];
      const known = this.#v3.get(path);
      const document = known?.document ?? new SlicedDocument(v3Json, this.#cache);
      v3.set(
        path,
        known !== undefined && equalItems(known.resources, served) ? known : { document, resources: served },
      );
    }
    for (const [path, { document }] of this.#v3)
      if (!v3.has(path)) document.update({ paths: [], schemas: [] });
    this.#resources = resources;
    this.#changedMillis = nowMillis;
    this.#v2 = undefined;
    this.#v3 = v3;
    this.#index = undefined;
  }

  /**
   * Serves GET /openapi/v2, one document for all resources. An extension server's schemas take precedence for
   * its group version.
   */
  async handleV2(
    request: HttpRequest,
    foreign: readonly ExtensionSchemas[],
    runStep: StepRunner,
  ): Promise<HttpResponse> {
    const offered = [json.contentType, openApiV2ProtobufRange, openApiV2ProtobufType];
    const document =
      negotiateMediaType(request, offered) === json.contentType ? this.#v2Json : this.#v2Protobuf;
    const changedMillis = this.#changedMillis;
    await runStep(() => {
      if (this.#v2?.foreign !== foreign) this.#v2 = { outline: openApiV2(this.#resources, foreign), foreign };
      this.#v2Json.update(this.#v2.outline);
      this.#v2Protobuf.update(this.#v2.outline);
    });
    const version = await runSliced(runStep, document.version({ willSend: true }));
    return respondIfModified(request, version.hash, changedMillis, {}, (headers) =>
      version.respond(headers, runStep),
    );
  }

  /** Serves the path `below` /openapi, except for v2. Resolves with undefined if there is no such document. */
  async handle(
    request: HttpRequest,
    below: string,
    query: URLSearchParams,
    nowMillis: number,
    runStep: StepRunner,
  ): Promise<HttpResponse | undefined> {
    const changedMillis = this.#changedMillis;
    if (below === 'v3') {
      const index = this.#index ?? (await runSliced(runStep, this.#buildIndex()));
      // The body is JSON, but clients expect the content type that kube-apiserver sends.
      const type = { 'content-type': 'text/plain; charset=utf-8' };
      return respondIfModified(request, index.hash, changedMillis, type, (headers) =>
        index.respond(request, query, headers),
      );
    }
    const path = below.startsWith('v3/') ? below.slice('v3/'.length) : '';
    const version = await runSliced(runStep, this.#versionOf(path, { willSend: true }));
    if (version === undefined) return undefined;
    negotiateMediaType(request, [json.contentType]);
    const requestedHash = query.get('hash') ?? '';
    if (requestedHash !== '' && requestedHash !== version.hash) {
      const headers = { 'content-type': 'application/json', location: urlOf(path, version) };
      return { status: 301, headers, body: new Uint8Array(0) };
    }
    // A document that is requested by its hash never changes.
    const caching =
      requestedHash === ''
        ? {}
        : { 'cache-control': 'public, immutable', expires: httpDate(nowMillis + yearMillis) };
    return respondIfModified(request, version.hash, changedMillis, caching, (headers) =>
      version.respond(headers, runStep),
    );
  }

  *#buildIndex(): Sliced<Document> {
    const v3 = this.#v3;
    const paths: Record<string, unknown> = {};
    for (const path of v3.keys()) {
      const version = yield* this.#versionOf(path, { willSend: false });
      if (version !== undefined) paths[path] = { serverRelativeURL: urlOf(path, version) };
    }
    const index = new Document({ paths });
    if (v3 === this.#v3) this.#index = index;
    return index;
  }

  *#versionOf(path: string, use: { readonly willSend: boolean }): Sliced<DocumentVersion | undefined> {
    const known = this.#v3.get(path);
    if (known === undefined) return undefined;
    known.outline ??= must(openApiV3Document(known.resources, path));
    known.document.update(known.outline);
    return yield* known.document.version(use);
  }
}

function respondIfModified(
  request: HttpRequest,
  hash: string,
  changedMillis: number,
  more: Headers,
  respond: (headers: Headers) => HttpResponse,
): HttpResponse {
  const etag = `"${hash}"`;
  const headers = { etag, 'last-modified': httpDate(changedMillis), vary: 'Accept', ...more };
  const since = Date.parse(request.headers['if-modified-since'] ?? '');
  const isCurrent =
    request.headers['if-none-match'] === undefined
      ? since >= Math.floor(changedMillis / 1000) * 1000
      : matchesEtag(request, etag);
  return isCurrent ? notModified(headers) : respond(headers);
}

function urlOf(path: string, { hash }: DocumentVersion): string {
  return `/openapi/v3/${path}?hash=${hash}`;
}

function httpDate(millis: number): string {
  return new Date(millis).toUTCString();
}
