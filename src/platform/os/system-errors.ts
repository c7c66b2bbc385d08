import { DiskError, NetworkError, ProcessError } from '../errors.ts';

import type { DiskErrorCode, NetworkErrorCode } from '../errors.ts';
import { isUnixSocket } from '../network.ts';
import type { Address } from '../network.ts';

/** Returns the `code` of a system error, such as `ENOENT`, or an empty string for other errors. */
export function systemCode(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : '';
}

export function messageOf(error: unknown): string {
  // Node reports the failures of all addresses of a name in one error without a message.
  if (error instanceof AggregateError && error.message === '') return error.errors.map(messageOf).join('; ');
  return error instanceof Error ? error.message : String(error);
}

const diskMessages: Readonly<Record<string, readonly [DiskErrorCode, string]>> = {
  ENOENT: ['ENOENT', 'does not exist'],
  EEXIST: ['EEXIST', 'already exists'],
  EACCES: ['EACCES', 'is not accessible to this user: check its owner and mode'],
  EPERM: ['EACCES', 'cannot be modified by this user: check its owner and mode'],
  EROFS: ['EACCES', 'is on a read-only file system'],
  ENOSPC: ['ENOSPC', 'cannot grow: the disk is full'],
  EDQUOT: ['ENOSPC', 'cannot grow: the disk quota is exceeded'],
  EIO: ['EIO', 'cannot be read or written: the device reports an I/O error'],
  ENOTDIR: ['ENOTDIR', 'has a parent that is not a directory'],
  EISDIR: ['EISDIR', 'is a directory'],
};

/** Converts a failed file operation to a DiskError with a message for the operator. */
export function diskError(error: unknown, action: string, path: string): DiskError {
  const [code, message] = diskMessages[systemCode(error)] ?? ['EOTHER', `failed with ${messageOf(error)}`];
  return new DiskError(code, path, `cannot ${action} ${path}: it ${message}`, { cause: error });
}

/** Runs a file operation. @throws DiskError */
export async function onDisk<T>(action: string, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw diskError(error, action, path);
  }
}

const networkCodes: Readonly<Record<string, NetworkErrorCode>> = {
  EADDRINUSE: 'EADDRINUSE',
  EADDRNOTAVAIL: 'EADDRNOTAVAIL',
  EACCES: 'EACCES',
  EPERM: 'EACCES',
  ECONNREFUSED: 'ECONNREFUSED',
  ECONNRESET: 'ECONNRESET',
  EPIPE: 'ECONNRESET',
  ECONNABORTED: 'ECONNRESET',
  ERR_STREAM_PREMATURE_CLOSE: 'ECONNRESET',
  ETIMEDOUT: 'ETIMEDOUT',
  EHOSTUNREACH: 'EHOSTUNREACH',
  ENETUNREACH: 'EHOSTUNREACH',
  ENOTFOUND: 'EHOSTUNREACH',
  EAI_AGAIN: 'EHOSTUNREACH',
};

/** Matches the OpenSSL and Node error codes for a certificate that either side rejected. */
const untrusted = /CERT|SELF_SIGNED|UNABLE_TO_|ISSUER|ERR_SSL_|ERR_TLS_/;

export function networkCode(error: unknown): NetworkErrorCode {
  const code = systemCode(error);
  // Node reports a failed handshake as EPROTO if a write was pending, and otherwise with OpenSSL's code.
  const isTlsFailure = code === 'EPROTO' || code.startsWith('ERR_SSL_');
  if (isTlsFailure && /wrong version number|packet length too long/.test(messageOf(error))) return 'ENOTLS';
  return networkCodes[code] ?? (untrusted.test(code) ? 'EUNTRUSTED' : 'EOTHER');
}

export function addressText(address: Address): string {
  if (isUnixSocket(address)) return address.host;
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

const connectMessages: Readonly<Partial<Record<NetworkErrorCode, string>>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  ETIMEDOUT: 'timed out',
  EHOSTUNREACH: 'host unreachable',
  EUNTRUSTED: 'certificate rejected',
};

/** Converts a failed connection to `address` to a NetworkError. A NetworkError is returned unchanged. */
export function connectError(error: unknown, address: Address): NetworkError {
  if (error instanceof NetworkError) return error;
  const code = networkCode(error);
  const message = `connection to ${addressText(address)} failed: ${connectFailure(error, code)}`;
  return new NetworkError(code, message, { cause: error });
}

function connectFailure(error: unknown, code: NetworkErrorCode): string {
  if (code === 'ENOTLS') return 'the server does not use TLS on this port';
  const [, reason] = /:SSL routines:[^:]*:([^:]+)/.exec(messageOf(error)) ?? [];
  if (reason !== undefined && !/certificate|unknown ca/.test(reason))
    return `TLS handshake failed (${reason})`;
  const message = reason === undefined ? connectMessages[code] : connectMessages.EUNTRUSTED;
  return message === undefined ? messageOf(error) : `${message} (${reason ?? messageOf(error)})`;
}

/**
 * Calls `dial` and converts synchronous errors. Node throws them for an invalid port, name or header, which
 * often come from untrusted input.
 *
 * @throws NetworkError
 */
export function tryDial<T>(address: Address, dial: () => T): T {
  try {
    return dial();
  } catch (error) {
    throw systemCode(error) === '' ? error : connectError(error, address);
  }
}

/**
 * Calls `spawn` and converts synchronous errors. Node throws them for a NUL in an argument, or for arguments
 * that exceed the kernel's limit (E2BIG).
 *
 * @throws ProcessError
 */
export function trySpawn<T>(program: string, spawn: () => T): T {
  try {
    return spawn();
  } catch (error) {
    const code = systemCode(error);
    if (code === '') throw error;
    // Avoid Node's message, which quotes the value and so may leak a secret.
    throw new ProcessError('EOTHER', `cannot start ${program}: ${spawnMessages[code] ?? code}`, {
      cause: error,
    });
  }
}

const spawnMessages: Readonly<Record<string, string>> = {
  E2BIG: 'its arguments or its environment are too long',
  ERR_INVALID_ARG_VALUE: 'its name is empty, or an argument or variable contains a NUL',
};

const listenMessages: Readonly<Partial<Record<NetworkErrorCode, string>>> = {
  EADDRINUSE: 'the port is in use by another process; stop it or choose another port',
  EADDRNOTAVAIL: 'the address is not assigned to this host; choose a local address, or 0.0.0.0',
  EACCES: 'this user may not bind that port; choose one above 1023',
  EHOSTUNREACH: 'the name does not resolve; check the spelling or use an IP address',
};

export function listenError(error: unknown, address: Address): NetworkError {
  const code = networkCode(error);
  const detail = listenMessages[code] ?? messageOf(error);
  return new NetworkError(code, `cannot listen on ${addressText(address)}: ${detail}`, { cause: error });
}
