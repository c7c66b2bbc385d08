/** Installs a release on test hosts that run systemd, as an operator would. */

import { cpSync } from 'node:fs';

import type { Output, TestHost } from '../../sim/test-hosts/test-host.ts';

/** The directory on a host to which the release is copied. It is the home directory of commands on the host. */
export const releaseDirectory = '/var/lib/home';

/** Copies the archive, its install script and their checksums from the directory `release` to a host. */
export function copyRelease(host: TestHost, release: string): void {
  cpSync(release, host.pathOf(releaseDirectory), { recursive: true });
}

export function runInstallScript(host: TestHost, ...args: readonly string[]): Promise<Output> {
  return host.run('sh', [`${releaseDirectory}/install.sh`, ...args]);
}
