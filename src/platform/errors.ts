/**
 * Errors caused by the environment. Unlike bugs, they are expected wherever I/O happens. `code` is the
 * system's error name.
 */

export type DiskErrorCode =
  | 'ENOENT'
  | 'EEXIST'
  | 'EACCES'
  | 'ENOSPC'
  | 'EIO'
  | 'ENOTDIR'
  | 'EISDIR'
  | 'ELOCKED'
  | 'EOTHER';

export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: DiskErrorCode;
  readonly path: string;

  constructor(code: DiskErrorCode, path: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.path = path;
  }
}

export type NetworkErrorCode =
  | 'EADDRINUSE'
  | 'EADDRNOTAVAIL'
  | 'EACCES'
  | 'ECONNREFUSED'
  | 'ECONNRESET'
  | 'ETIMEDOUT'
  | 'EHOSTUNREACH'
  | 'ABORTED'
  | 'EUNTRUSTED'
  /** The server responded to a TLS handshake with something other than TLS. */
  | 'ENOTLS'
  | 'EOTHER';

export class NetworkError extends Error {
  override readonly name = 'NetworkError';
  readonly code: NetworkErrorCode;

  constructor(code: NetworkErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Reports whether the message of a TLS error is about the validity period of a certificate. */
export function isValidityFailure(message: string): boolean {
  return /certificate (is not yet valid|has expired)/.test(message);
}

/** The remedy for wall clocks that disagree. */
export const clockRemedy = 'synchronize the clocks of all hosts (timedatectl set-ntp true)';

/** `EAGAIN` means that the host has no free PIDs. */
export type ProcessErrorCode = 'ENOENT' | 'EACCES' | 'EAGAIN' | 'EOTHER';

export class ProcessError extends Error {
  override readonly name = 'ProcessError';
  readonly code: ProcessErrorCode;

  constructor(code: ProcessErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

const shortageRemedies: Readonly<Record<string, string>> = {
  ENOSPC:
    'free space on that disk: `du -xsh /var/lib/drydock/volumes/* /var/lib/drydock/* /var/log` shows what uses it',
  EAGAIN:
    'stop the program that uses the PIDs of that host: `ps -eo nlwp,cgroup,comm --sort -nlwp` lists the threads',
};

/** Returns the code of an error or of its causes, if it means that the host has run out of something. */
export function shortageCodeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const code = 'code' in error ? String(error.code) : '';
  return Object.hasOwn(shortageRemedies, code) ? code : shortageCodeOf(error.cause);
}

/** Returns the remedy for a result of `shortageCodeOf`. It applies whichever operation has failed. */
export function shortageRemedyOf(code: string | undefined): string | undefined {
  return code === undefined ? undefined : shortageRemedies[code];
}

/**
 * The remedy for a store member whose data is lost or damaged. The member must get a new ID, because a voter
 * that has forgotten its votes and its log can erase acknowledged writes (Raft §5.2, §5.4).
 */
export const replaceMemberRemedy =
  'replace this member: remove it from the cluster (`etcdctl member remove`, or `drydock server remove` for a ' +
  'server), then add it again with a new data directory';
