import { execFileSync } from 'node:child_process';

import { arm64Programs, shippedPrograms } from '../package/release-archive.ts';
import { arch } from './virtual-machine.ts';

/** Builds the release for the guest's architecture into `directory`. */
export function addRelease(directory: string): void {
  const { node, runc } = arch === 'arm64' ? arm64Programs : shippedPrograms;
  const flags = ['--arch', arch, '--node', node, '--runc', runc];
  execFileSync('npm', ['run', 'release', '--', directory].concat(flags));
}
