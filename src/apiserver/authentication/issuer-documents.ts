import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { valueResponse } from '../requests/responses.ts';
import { negotiateMediaType } from '../serialization/negotiation.ts';
import type { ServiceAccountTokens } from './tokens/service-account-tokens.ts';

const configurationPath = '/.well-known/openid-configuration';
const keysPath = '/openid/v1/jwks';
const headers = { 'cache-control': 'public, max-age=3600' } as const;

/**
 * Serves the OpenID Connect Discovery documents, with which other services verify service account tokens
 * offline.
 */
export class IssuerDocuments {
  readonly paths = [configurationPath, keysPath] as const;
  readonly #tokens: ServiceAccountTokens;
  readonly #keysUri: string;

  constructor(tokens: ServiceAccountTokens, advertise: Address, keysUri?: string) {
    this.#tokens = tokens;
    this.#keysUri = keysUri ?? `https://${advertise.host}:${advertise.port}${keysPath}`;
  }

  /** Returns undefined if there is no such document. */
  handle(request: HttpRequest, path: string): HttpResponse | undefined {
    const { issuer, keys } = this.#tokens;
    if (path === keysPath) {
      negotiateMediaType(request, ['application/jwk-set+json', 'application/json']);
      const response = valueResponse(200, { keys: keys.publicKeys });
      return { ...response, headers: { 'content-type': 'application/jwk-set+json', ...headers } };
    }
    if (path !== configurationPath) return undefined;
    negotiateMediaType(request, ['application/json']);
    const algorithms = [...new Set(keys.publicKeys.map(({ alg = '' }) => alg))];
    const configuration = {
      issuer,
      jwks_uri: this.#keysUri,
      response_types_supported: ['id_token'],
      subject_types_supported: ['public'],
      id_token_signing_alg_values_supported: algorithms,
    };
    return valueResponse(200, configuration, undefined, headers);
  }
}
