/** Names the files of this host that the image `host` needs, and those that it must not have. */

import { basename, dirname, join, resolve } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import type { HostImageOptions } from '../../kubelet/runtime/isolation/host-image.ts';
import { RuntimeError } from '../../kubelet/runtime/runtime.ts';
import { expectedDataDirectory, isOfLocalCluster } from '../data-directory.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { sharedStoresOf } from '../images/cluster-link.ts';
import { recordedPrivatePaths } from '../setup-record.ts';

/** The configuration, and the directories of units and their environment files. */
const standardPaths = ['/etc/drydock', '/etc/default', '/etc/systemd'];

/** Returns the options for the agent in `directory`. */
export function hostImagePaths(directory: string): HostImageOptions {
  const bin = dirname(process.execPath);
  const own = resolve(directory);
  const known = [
    ...standardPaths,
    isOfLocalCluster(own) ? dirname(own) : own,
    ...sharedStoresOf(own),
    expectedDataDirectory('server'),
    // These are links if the operator has moved their data.
    '/var/lib/drydock',
    '/var/lib/kubelet',
    '/var/log/pods',
  ];
  return {
    // Any other directory, such as a home directory, has more than programs.
    programDirectories: basename(bin) === 'bin' ? [bin, join(bin, '../lib')] : [],
    privatePaths() {
      try {
        return [...known, ...recordedPrivatePaths()];
      } catch (error) {
        if (!(error instanceof UserError || isEnvironmentError(error))) throw error;
        const message = `cannot list the private files of the image "host": ${error.message}`;
        throw new RuntimeError('StartFailed', message);
      }
    },
  };
}
