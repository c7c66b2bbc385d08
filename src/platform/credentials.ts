/**
 * Expensive or keyed cryptography that a host does for a component: bcrypt, which must not hold up the event loop, and signed
 * tokens. Not part of the Platform: who needs one is given it.
 */

/**
 * bcrypt's text form (`$2a$10$` + 22 characters of salt + 31 of hash) of `password`'s UTF-8 with the cost and the salt that
 * `salt` (its first 29 characters) says. Rejects when `salt` is none.
 */
export type Bcrypt = (password: string, salt: string) => Promise<string>;

/** Signs and verifies JSON Web Tokens (RFC 7519) with one key and one algorithm. */
export interface TokenSigner {
  /** Rejects when it has only a public key. */
  sign(claims: Readonly<Record<string, string | number>>): Promise<string>;
  /** The claims of a token with a good signature of this algorithm that has not expired; else undefined. */
  verify(token: string): Promise<Readonly<Record<string, unknown>> | undefined>;
}

/** PEM texts; for the algorithms HS… the private key is any text. */
export interface TokenKeys {
  /** RS, PS, ES or HS with 256, 384 or 512, or EdDSA. */
  readonly signMethod: string;
  readonly publicKey: string | undefined;
  readonly privateKey: string | undefined;
}

/** Rejects with a sentence that says which key is missing or does not fit. */
export type OpenTokenSigner = (keys: TokenKeys) => Promise<TokenSigner>;

/**
 * Keys of which one signs and all are believed (RFC 7515). What a token says, and until when it holds, its reader judges.
 */
export interface KeyRing {
  /** Rejects when there is no private key. */
  sign(claims: Readonly<Record<string, unknown>>): Promise<string>;
  /** The claims of a token that one of the keys signed; else undefined. */
  verify(token: string): Promise<Readonly<Record<string, unknown>> | undefined>;
  /** The public keys, as JSON Web Keys (RFC 7517). */
  readonly publicKeys: readonly Readonly<Record<string, string>>[];
}

/**
 * The claims of a token (RFC 7515, compact) that one of `keys` signed with one of `algorithms`; else undefined. `keys` are public ones as
 * their owner publishes them (JSON Web Keys, RFC 7517); what is no key among them is passed over.
 */
export type VerifyToken = (
  token: string,
  keys: readonly Readonly<Record<string, unknown>>[],
  algorithms: readonly string[],
) => Promise<Readonly<Record<string, unknown>> | undefined>;

/**
 * What is wrong with a certificate request (PKCS #10, RFC 2986, as DER) whose signature must be that of the key which it is for;
 * undefined = nothing.
 */
export type CheckCertificateRequest = (request: Uint8Array) => string | undefined;

/** What an authority writes into a certificate besides whom it was asked for. */
export interface CertificateTerms {
  /** The requested signer, such as `kubernetes.io/kubelet-serving`. Signers may have different CAs. */
  readonly signerName?: string;
  /** In the words of certificates.k8s.io: `digital signature`, `client auth`. */
  readonly usages: readonly string[];
  /** By the wall clock. */
  readonly notBeforeMillis: number;
  /** At most: no certificate outlives the one that its authority has. */
  readonly notAfterMillis: number;
}

/**
 * A certificate, as PEM, for whom the request (PKCS #10, as DER) names and for its key; of what else it asks for only names and
 * addresses are taken over. Never an authority's. Rejects with a sentence when the request's key is of a kind that cannot be certified.
 */
export type SignCertificate = (request: Uint8Array, terms: CertificateTerms) => Promise<string>;
