import type { GroupVersion } from '../../api/meta/discovery.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { ExtensionSchemas } from '../../api/openapi/extension-schemas.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import type { Clock } from '../../platform/clock.ts';
import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';
import { json } from '../serialization/json.ts';
import { negotiateMediaType } from '../serialization/negotiation.ts';
import { DiscoveryDocuments } from './discovery-documents.ts';
import { Document } from './document.ts';
import { OpenApiDocuments } from './openapi-documents.ts';

/**
 * Serves the documents that describe the server: discovery, OpenAPI, /version and the list of paths.
 *
 * They are derived from the resources currently served, so they cannot disagree with them. Each document is
 * built on first request and cached until the resources change.
 */
export class DocumentHandler {
  readonly #served: () => readonly (readonly ServedResource[])[];
  readonly #stale: () => readonly GroupVersion[];
  readonly #foreignSchemas: () => Promise<readonly ExtensionSchemas[]>;
  readonly #clock: Clock;
  readonly #advertise: Address;
  readonly #version: Document;
  readonly #openApi = new OpenApiDocuments();
  /** The paths that other handlers serve. */
  readonly #otherPaths: readonly string[];
  readonly #virtual: readonly ServedResource[];
  #parts: readonly (readonly ServedResource[])[] = [];
  #resources: readonly ServedResource[] = [];
  #discovery: DiscoveryDocuments;

  constructor(options: {
    /** Returns the groups of resources that can change. A group's array is replaced when it changes. */
    readonly served: () => readonly (readonly ServedResource[])[];
    /**
     * Returns the group versions whose extension servers are unavailable. Called when `served` has changed.
     */
    readonly stale: () => readonly GroupVersion[];
    /** Fetches the OpenAPI documents of extension servers. The array is replaced when they change. */
    readonly foreignSchemas: () => Promise<readonly ExtensionSchemas[]>;
    /** The resources that have no storage and are always served. */
    readonly virtual: readonly ServedResource[];
    readonly clock: Clock;
    readonly advertise: Address;
    readonly version: string;
    readonly otherPaths: readonly string[];
  }) {
    this.#served = options.served;
    this.#stale = options.stale;
    this.#virtual = options.virtual;
    this.#foreignSchemas = options.foreignSchemas;
    this.#clock = options.clock;
    this.#advertise = options.advertise;
    this.#version = new Document(versionInfo(options.version));
    this.#otherPaths = options.otherPaths;
    this.#discovery = new DiscoveryDocuments([], [], options.advertise);
  }

  /** Resolves with undefined if there is no such document. Rejects with ApiError NotAcceptable. */
  async handle(
    request: HttpRequest,
    path: string,
    query: URLSearchParams,
    runStep: StepRunner,
  ): Promise<HttpResponse | undefined> {
    const resources = this.#refresh();
    const parts = path.split('/').filter((part) => part !== '');
    switch (parts[0]) {
      case undefined:
        return new Document({ paths: this.#paths(resources) }).respond(request, query);
      case 'version':
        if (parts.length > 1) return undefined;
        negotiateMediaType(request, [json.contentType]);
        return this.#version.respond(request, query);
      case 'openapi': {
        const now = this.#clock.wallMillis();
        const below = parts.slice(1).join('/');
        if (below === 'v2') return this.#openApi.handleV2(request, await this.#foreignSchemas(), runStep);
        return this.#openApi.handle(request, below, query, now, runStep);
      }
      default:
        return this.#discovery.handle(request, parts, query);
    }
  }

  #refresh(): readonly ServedResource[] {
    const parts = this.#served();
    if (this.#parts.length > 0 && parts.every((part, index) => part === this.#parts[index])) {
      return this.#resources;
    }
    this.#parts = parts;
    const resources = [...parts.flat(), ...this.#virtual];
    this.#resources = resources;
    this.#discovery = new DiscoveryDocuments(resources, this.#stale(), this.#advertise);
    this.#openApi.update(resources, this.#clock.wallMillis());
    return resources;
  }

  #paths(resources: readonly ServedResource[]): string[] {
    const paths = new Set([
      '/api',
      '/apis',
      '/apis/',
      '/openapi/v2',
      '/openapi/v3',
      '/openapi/v3/',
      '/version',
    ]);
    for (const path of this.#otherPaths) paths.add(path);
    for (const { group, version } of resources) {
      if (group === '') paths.add(`/api/${version}`);
      else for (const place of [`/apis/${group}`, `/apis/${group}/${version}`]) paths.add(place);
    }
    return [...paths].toSorted();
  }
}

/** Returns the body of GET /version. */
function versionInfo(gitVersion: string): JsonMap {
  const [, major = '', minor = ''] = /^v(\d+)\.(\d+)/.exec(gitVersion) ?? [];
  return {
    major,
    minor,
    emulationMajor: major,
    emulationMinor: minor,
    minCompatibilityMajor: major,
    minCompatibilityMinor: String(Number(minor) - 1),
    gitVersion,
    gitCommit: '',
    gitTreeState: 'clean',
    buildDate: '1970-01-01T00:00:00Z',
    goVersion: '',
    compiler: '',
    platform: '',
  };
}
