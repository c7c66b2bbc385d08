import { concatBytes, decodeUtf8 } from '../../../base/bytes.ts';
import type { Platform } from '../../../platform/platform.ts';
import { devices } from './container-script.ts';
import type { IsolationBase } from './container-script.ts';

const readOnlyProc = ['bus', 'fs', 'irq', 'sys', 'sysrq-trigger'];
const hiddenProc = ['kcore', 'keys', 'timer_list'];
/** Of the host's root; a container has its own of them. */
const ownFolders = new Set(['dev', 'proc', 'run', 'sys', 'tmp', 'lost+found']);

/** Made once in `directory`, and kept there; then only the host's root is looked at again. */
const script = `
set -e
cd "$1"
keep() {
  path=$(command -v "$1")
  ldd "$path" | while read -r name arrow file rest; do
    case $name:$arrow in
      */ld-*) [ -e tools/ld.so ] || cp -L "$name" tools/ld.so ;;
      *:'=>') case $file in /*) [ -e "tools/$name" ] || cp -L "$file" "tools/$name" ;; esac ;;
    esac
  done
  cp -L "$path" tools/
}
if ! [ -e ready ]; then
  rm -rf sealed tools bottom devices host
  mkdir -p tools bottom/dev bottom/proc bottom/sys bottom/etc bottom/tmp devices/.host devices/.tools devices/pts devices/shm host
  chmod 1777 bottom/tmp
  chmod 755 . tools bottom bottom/* devices devices/* host
  for tool in mount umount mkdir setpriv env; do keep "$tool"; done
  for device in ${devices.join(' ')}; do : >"devices/$device"; done
  ln -s /proc/self/fd devices/fd
  ln -s /proc/self/fd/0 devices/stdin
  ln -s /proc/self/fd/1 devices/stdout
  ln -s /proc/self/fd/2 devices/stderr
  ln -s pts/ptmx devices/ptmx
  for entry in /*; do
    if [ -L "$entry" ]; then cp -P "$entry" host/; elif [ -d "$entry" ]; then mkdir "host$entry"; fi
  done
  chmod 1777 host/tmp
  : >ready
fi
# They run among a container's files with the host's rights, and these two files would name libraries for them to load.
if ! [ -e sealed ]; then
  for file in tools/ld.so tools/libc.so.*; do
    [ -e "$file" ] || continue
    LC_ALL=C sed -i 's,/etc/ld[.]so[.]preload,/dev/.tools/absent,; s,/etc/nsswitch[.]conf,/dev/.tools/absent,' "$file"
  done
  : >sealed
fi
# Only seccomp needs it (seccomp/seccomp.ts); it may be installed later.
if ! [ -e tools/perl ] && command -v perl >/dev/null; then keep perl; fi
mounts=$(cat /proc/self/mountinfo)
for entry in host/*; do
  name=\${entry#host/}
  if [ -L "$entry" ] || ! [ -d "/$name" ] || ! [ -r "/$name" ]; then continue; fi
  case $mounts in *" /$name/"*) echo "$name/" ;; *) echo "$name" ;; esac
done
`;

/** Rejects with a ProcessError; undefined when something is missing: then `complain` is told what. */
export async function prepareBase(
  { disk, processes }: Platform,
  directory: string,
  path: string,
  complain: (problem: string) => void,
): Promise<IsolationBase | undefined> {
  await disk.makeDirectory(directory);
  const output: Record<'stdout' | 'stderr', Uint8Array[]> = { stdout: [], stderr: [] };
  const shell = await processes.spawn({
    command: ['sh', '-c', script, 'drydock-isolation', directory],
    environment: { PATH: path },
    workingDirectory: '/',
    output: (stream, bytes) => void output[stream].push(bytes),
  });
  const { exitCode } = await shell.exited;
  if (exitCode !== 0) {
    complain(decodeUtf8(concatBytes(output.stderr)).trim());
    return undefined;
  }
  const names = decodeUtf8(concatBytes(output.stdout)).split('\n');
  const proc = await disk.list('/proc');
  return {
    toolsFolder: `${directory}/tools`,
    bottomLayer: `${directory}/bottom`,
    devicesLayer: `${directory}/devices`,
    hostLayer: `${directory}/host`,
    hostFolders: names
      .map((name) => ({ name: name.replace(/\/$/, ''), hasMounts: name.endsWith('/') }))
      .filter(({ name }) => name !== '' && !ownFolders.has(name)),
    readOnlyProc: readOnlyProc.filter((name) => proc.includes(name)),
    hiddenProc: hiddenProc.filter((name) => proc.includes(name)),
  };
}
