import type { Disk } from '../../platform/disk.ts';
import { readKernelFile } from './isolation/host-access.ts';

export async function readSeLinuxMode(disk: Disk): Promise<'enforcing' | 'permissive' | 'disabled'> {
  const enforce = await readKernelFile(disk, '/sys/fs/selinux/enforce');
  if (enforce === undefined) return 'disabled';
  return enforce.trim() === '1' ? 'enforcing' : 'permissive';
}
