import type { ApiObject, Condition } from './meta.ts';

/** Requests for certificates, and who may do what, as far as drydock's own parts read them. */

/** certificates.k8s.io/v1. */
export interface CertificateSigningRequest extends ApiObject {
  readonly spec: {
    /** PKCS #10 in PEM in base64. */
    readonly request: string;
    readonly signerName: string;
    readonly usages?: readonly string[];
    /** At least 600. */
    readonly expirationSeconds?: number;
    /** Who asks, as the API server knows him. */
    readonly username?: string;
    readonly uid?: string;
    readonly groups?: readonly string[];
    readonly extra?: Readonly<Record<string, readonly string[]>>;
  };
  readonly status?: {
    readonly conditions?: readonly CertificateCondition[];
    /** PEM in base64. */
    readonly certificate?: string;
  };
}

export interface CertificateCondition extends Condition {
  /** Approved, Denied, Failed. */
  readonly type: string;
  readonly lastUpdateTime?: string;
}

/** authorization.k8s.io/v1: whether somebody may do something. Asked by creating it, and answered at once. */
export interface SubjectAccessReview extends ApiObject {
  readonly spec: {
    readonly user?: string;
    readonly uid?: string;
    readonly groups?: readonly string[];
    readonly extra?: Readonly<Record<string, readonly string[]>>;
    readonly resourceAttributes?: {
      readonly group?: string;
      readonly resource?: string;
      readonly subresource?: string;
      readonly verb?: string;
      readonly name?: string;
    };
  };
  readonly status?: { readonly allowed: boolean };
}

/** authentication.k8s.io/v1: whose a token is. Asked by creating it, and answered at once. */
export interface TokenReview extends ApiObject {
  readonly spec: { readonly token: string };
  readonly status?: {
    readonly authenticated?: boolean;
    readonly user?: { readonly username?: string; readonly groups?: readonly string[] };
  };
}
