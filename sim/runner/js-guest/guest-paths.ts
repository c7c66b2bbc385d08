/** A guest sees POSIX paths on every system. On Windows, it sees `C:\app\main.js` as `/C:/app/main.js`. */

export function toGuestPath(hostPath: string): string {
  return process.platform !== 'win32' ? hostPath : hostPath.replaceAll('\\', '/').replace(/^[a-z]:/i, '/$&');
}

export function toHostPath(guestPath: string): string {
  return process.platform === 'win32' && /^\/[a-z]:/i.test(guestPath)
    ? guestPath.slice(1).replaceAll('/', '\\')
    : guestPath;
}

/** Reports whether a file belongs to an installed package, rather than to the user's program. */
export function isDependency(hostPath: string): boolean {
  return toGuestPath(hostPath).includes('/node_modules/');
}
