import { concatBytes, decodeUtf8 } from '../../../base/bytes.ts';
import type { Processes } from '../../../platform/processes.ts';
import { RuntimeError } from '../runtime.ts';

/**
 * Turns a layer into a folder that overlayfs takes: the host's own tar unpacks it, off this process's heap and thread, into an empty folder, so
 * that no link of a lower layer leads it astray. `.wh.NAME` then becomes a device 0/0, and an opaque folder one for each name below it.
 */
const script = `
set -e
blob=$1 folder=$2 isRoot=$3
shift 3
rm -rf "$folder.draft"
mkdir -p "$folder.draft"
if [ "$isRoot" = true ]; then
  tar --numeric-owner -xpf "$blob" -C "$folder.draft"
else
  tar --no-same-owner --exclude 'dev/*' -xpf "$blob" -C "$folder.draft"
fi
cd "$folder.draft"
chmod 755 .
# Not below a name with a line break: its second line would be read as a path of the host.
find . -name '*\n*' -prune -o -name '.wh.*' -print | while IFS= read -r mark; do
  place=\${mark%/*} name=\${mark##*/.wh.}
  rm -rf "$mark"
  if [ "$name" = .wh..opq ]; then
    for lower in "$@"; do
      [ -d "$lower/$place" ] || continue
      for path in "$lower/$place"/* "$lower/$place"/.[!.]*; do
        name=\${path##*/}
        if [ -e "$path" ] && ! [ -e "$place/$name" ] && ! [ -L "$place/$name" ]; then mknod "$place/$name" c 0 0; fi
      done
    done
  else
    rm -rf "$place/$name"
    mknod "$place/$name" c 0 0
  fi
done
# A folder with its name is taken for whole, also after a loss of power.
sync -f .
mv "$folder.draft" "$folder"
sync "\${folder%/*}"
`;

export interface LayerUnpacker {
  readonly processes: Processes;
  /** PATH of tar, find and the like. */
  readonly toolPath: string;
  readonly isRoot: boolean;
}

/** `lower`: the folders of the layers below it, from the top. Rejects with 'ImagePull' when the layer cannot be unpacked. */
export async function unpackLayer(
  { processes, toolPath, isRoot }: LayerUnpacker,
  blob: string,
  folder: string,
  lower: readonly string[],
): Promise<void> {
  const complaints: Uint8Array[] = [];
  // Owners are kept by root alone; and only in a namespace of its own may somebody else make the devices that hide files.
  const namespace = isRoot ? [] : ['unshare', '--user', '--map-root-user'];
  const [first = 'sh', ...rest] = [...namespace, 'sh'];
  const tar = await processes.spawn({
    command: [first, ...rest, '-c', script, 'drydock-unpack', blob, folder, String(isRoot), ...lower],
    environment: { PATH: toolPath },
    workingDirectory: '/',
    output: (_stream, bytes) => void complaints.push(bytes),
  });
  const { exitCode } = await tar.exited;
  if (exitCode === 0) return;
  const problem = decodeUtf8(concatBytes(complaints)).trim().split('\n').slice(-3).join('; ');
  throw new RuntimeError('ImagePull', `cannot unpack a layer: ${problem}`);
}
