/**
 * The scripts that make systemd the init process of a test host. Software can be installed on such a
 * host, because it has its own copy of /etc and /usr/local.
 *
 * systemd must not affect this machine. It therefore sees none of the distribution's units and generators, which set
 * kernel parameters and clean /tmp, and it runs as in a container, with its own /dev and a read-only /sys and /proc/sys.
 */

import { embedFile } from '../../src/embed/embed-file.ts';

/** Gives the host its own layer over /etc and /usr/local. It must run before anything is mounted below them. */
export const privateDirectoriesScript = `
for place in /etc /usr/local; do
  mkdir -p "$disk/layers$place/upper" "$disk/layers$place/work"
  mount -t overlay -o "lowerdir=$place,upperdir=$disk/layers$place/upper,workdir=$disk/layers$place/work" overlay "$place"
done
rm -f /etc/hostname
echo "$name" >/etc/hostname
`;

export const systemdScript = embedFile(import.meta, 'start-systemd.sh');
