import type { Updates } from '../base/reloadable.ts';

/**
 * A network address. `host` is an IP address or a host name. For a Unix socket, `host` is the path, which
 * starts with `/` or `./`, and `port` is 0. Unix sockets can be used for byte streams and links, and to serve
 * HTTP.
 */
export interface Address {
  readonly host: string;
  readonly port: number;
}

export function isUnixSocket(address: Address): boolean {
  return address.host.startsWith('/') || (address.port === 0 && address.host.startsWith('./'));
}

/** A listening socket. */
export interface Listener {
  /** The bound address. If port 0 was requested, this has the assigned port. */
  readonly address: Address;
  /** Stops listening and closes all accepted connections. Idempotent. */
  close(): Promise<void>;
  /** Closes the accepted connections, but keeps listening. The simulator does not support it. */
  readonly disconnectClients?: () => void;
}

/** What distinguishes a certificate or a token from the others of its user. */
export interface CredentialOrigin {
  /** A certificate's serial number in hex. Unlike a fingerprint, it stays the same if the signature is encoded again. */
  readonly serial?: string;
  /** Wall-clock time, rounded down to a second. */
  readonly issuedAtMillis?: number;
  /** The user name of the server or node that holds the credential of another user. In a certificate, it is the OU. */
  readonly holder?: string;
}

/** The facts by which a certificate or a token can be revoked. */
export interface Credential extends CredentialOrigin {
  readonly user: string;
}

/**
 * The identity in a peer's certificate: the user (CN) and groups (O). A peer without a certificate has no
 * identity.
 */
export interface Identity extends Credential {
  readonly groups: readonly string[];
  /**
   * The CAs that signed the certificate: `ca`, or names from the listener's `otherAuthorities`. Undefined
   * means only `ca`.
   */
  readonly signedBy?: readonly string[];
  /** The certificate's SHA-256 in lower-case hex. Set only if the listener has `examinesCertificates`. */
  readonly fingerprint?: string;
  /** When the certificate expires, as wall-clock time. Set together with `fingerprint`. */
  readonly expiresAtMillis?: number;
}

/** The PEM certificates and keys with which one side authenticates itself and verifies its peers. */
export interface TlsMaterial {
  /** The CA of the peers' certificates. If empty, the system's trusted roots are used. */
  readonly ca: string;
  /** This side's certificate. A client may leave it empty. */
  readonly cert: string;
  /** The private key of `cert`. */
  readonly key: string;
  /** A separate certificate for incoming connections. */
  readonly serving?: { readonly cert: string; readonly key: string };
  /** A separate certificate for outgoing links. */
  readonly dialling?: { readonly cert: string; readonly key: string };
  readonly policy?: TlsPolicy;
  /** Later versions, which new connections use. The simulator ignores them. */
  readonly updates?: Updates<TlsMaterial>;
}

/**
 * Additional requirements for a connection and its peer. The simulator does not encrypt, and ignores them.
 */
export interface TlsPolicy {
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3';
  readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3';
  /** OpenSSL cipher names, separated by colons. */
  readonly ciphers?: string;
  /** Listeners and links reject certificates with these serial numbers, in lower-case hex without leading zeros. */
  readonly revokedSerials?: ReadonlySet<string>;
  /** Clients, and the servers of links, must present a certificate for one of these hosts. */
  readonly allowedHosts?: readonly string[];
  /** Clients, and the servers of links, must present a certificate with one of these common names. */
  readonly allowedNames?: readonly string[];
  /** A listener for links rejects a peer whose address is not among those that its certificate names. */
  readonly checksPeerAddress?: boolean;
  /** A client rejects a server whose certificate has this group (subject O). */
  readonly rejectedServerGroup?: string;
  /** Encrypts without verifying any certificate. */
  readonly unchecked?: boolean;
}
