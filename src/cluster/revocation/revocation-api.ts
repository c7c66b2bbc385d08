/** The requests with which the CLI and other hosts reach a server's revocations. */

import type { Revocation } from './revocation-list.ts';

/** GET returns a RevocationReport. POST applies a RevocationChange first. */
export const revocationsPath = '/drydock/revocations';
/** GET returns the ServerState of the server that receives the request. */
export const serverStatePath = '/drydock/revocations/state';

export type RevocationChange =
  | {
      readonly action: 'revoke';
      readonly kind: 'certificate' | 'user' | 'node';
      readonly name: string;
      /** Revokes only the user's existing credentials, apart from the caller's certificate. */
      readonly keepsCurrent?: boolean | undefined;
    }
  | { readonly action: 'reinstate'; readonly kind: 'user' | 'node'; readonly name: string }
  | { readonly action: 'import'; readonly list: unknown }
  | { readonly action: 'forget'; readonly beforeMillis: number }
  /** Ends the hold of restore-hold.ts, if there is one. */
  | { readonly action: 'end-hold' };

export interface ServerState {
  readonly name: string;
  /** The digest of the list that the server confirms. */
  readonly digest: string;
  /** The serial numbers of the certificates that the server needs in order to run. */
  readonly serials: readonly string[];
}

export interface HostStatus {
  readonly role: 'server' | 'node';
  readonly name: string;
  /** `unsupported`: the node runs another kubelet than drydock's. */
  readonly state: 'confirmed' | 'behind' | 'unreachable' | 'unsupported';
}

export interface RevocationReport {
  readonly revocations: readonly Revocation[];
  /** All servers, and the nodes that are not revoked. */
  readonly hosts: readonly HostStatus[];
}

/** What the response to the removal of a server adds to the member. */
export interface RemovalReport {
  readonly revocation: {
    /** Whether the agent of `drydock server --agent` is revoked too. */
    readonly includesNode: boolean;
    readonly includesCaller: boolean;
    /** Undefined if the server could not query them, as when it has removed itself. */
    readonly hosts: readonly HostStatus[] | undefined;
  };
}
