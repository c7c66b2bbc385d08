import type { ClaimMappings } from './claim-mappings.ts';

/** An OIDC issuer, from the `--oidc-*` flags or an AuthenticationConfiguration. */
export interface OpenIdIssuer extends ClaimMappings {
  /** The https URL that its tokens have in `iss`. */
  readonly url: string;
  /** The URL of its discovery document, if that is not at the well-known path below `url`. */
  readonly discoveryUrl?: string;
  /** The PEM CA bundle for its serving certificate. If empty, the system's roots are used. */
  readonly ca: string;
  /** A token must be for one of these audiences. */
  readonly audiences: readonly string[];
  /** The accepted signing algorithms. */
  readonly algorithms: readonly string[];
}
