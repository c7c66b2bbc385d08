import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  createReadStream,
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';

import { ArchiveFile } from '../../kubelet/runtime/images/archive-file.ts';
import type { ImageBase } from '../../kubelet/runtime/images/image-store.ts';
import type { MergedDirectory } from '../../kubelet/runtime/images/layer-index.ts';
import { findDecompressor } from '../../kubelet/runtime/images/layer-unpacker.ts';
import type { Descriptor } from '../../kubelet/runtime/images/manifest.ts';
import { parseReference } from '../../kubelet/runtime/images/reference.ts';
import { InvalidLayerError, type TarEntry } from '../../kubelet/runtime/images/tar-format.ts';
import { readTarEntries } from '../../kubelet/runtime/images/tar-reader.ts';
import { writeTar } from '../../kubelet/runtime/images/tar-writer.ts';
import { UserError } from '../../base/user-error.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import type { BaseArchives } from './base-image.ts';
import { BuildContext } from './build-context.ts';
import { inheritConfig, placeInBase, type RunConfig } from './inherit.ts';

const layerType = 'application/vnd.oci.image.layer.v1.tar';

export interface ImageBuild {
  /** The directory that becomes the image's root file system. */
  readonly directory: string;
  readonly name: string;
  /** CPU architecture in Go's naming, such as amd64 or arm64. */
  readonly architecture: string;
  /** The settings that replace those of the base. */
  readonly config: RunConfig;
  readonly base?: ImageBase | undefined;
  /** Without them, the layout lacks the layers of the base, and only a store that has the base can import it. */
  readonly archives?: BaseArchives | undefined;
}

/**
 * Builds an OCI layout with a directory as its top layer, calls `work` with it and then removes it. The build is
 * reproducible, because the image records neither a build time nor an author.
 */
export async function withBuiltLayout(
  build: ImageBuild,
  work: (layout: string) => Promise<void>,
): Promise<void> {
  const { directory, name } = checkBuild(build);
  const layout = mkdtempSync(join(tmpdir(), 'drydock-image-'));
  try {
    await writeLayout(layout, { ...build, directory, name });
    await work(layout);
  } finally {
    removeTreeSync(layout);
  }
}

/** Returns the absolute directory and the fully qualified name. @throws UserError */
export function checkBuild(
  build: Pick<ImageBuild, 'directory' | 'name'>,
): Pick<ImageBuild, 'directory' | 'name'> {
  const directory = resolve(build.directory);
  if (!existsSync(directory) || !statSync(directory).isDirectory())
    throw new UserError(`${directory} is not a directory: specify the directory to use as the image's root`);
  const reference = parseReference(build.name);
  if (reference === undefined || reference.version.startsWith('sha256:'))
    throw new UserError(`invalid image name "${build.name}": expected a name such as app:1`);
  return { directory, name: reference.name };
}

async function writeLayout(
  layout: string,
  { directory, name, architecture, config, base, archives }: ImageBuild,
) {
  const blobs = join(layout, 'blobs/sha256');
  mkdirSync(blobs, { recursive: true });
  const temporaryLayer = join(blobs, 'layer');
  packDirectory(directory, temporaryLayer);
  if (base !== undefined) await placeLayer(temporaryLayer, base.files);
  const hash = createHash('sha256');
  await pipeline(createReadStream(temporaryLayer), hash);
  const digest = hash.digest('hex');
  const size = statSync(temporaryLayer).size;
  renameSync(temporaryLayer, join(blobs, digest));
  const layer = { mediaType: layerType, digest: `sha256:${digest}`, size };
  const add = (mediaType: string, value: object): Descriptor => {
    const text = JSON.stringify(value);
    const blobDigest = createHash('sha256').update(text).digest('hex');
    writeFileSync(join(blobs, blobDigest), text);
    return { mediaType, digest: `sha256:${blobDigest}`, size: Buffer.byteLength(text) };
  };
  const document = inheritConfig(base?.config, config, { architecture, diffId: layer.digest });
  const manifest = {
    schemaVersion: 2,
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    config: add('application/vnd.oci.image.config.v1+json', document),
    layers: [...(archives === undefined ? [] : await copyArchives(layout, archives)), layer],
  };
  const descriptor = {
    ...add(manifest.mediaType, manifest),
    platform: { os: 'linux', architecture: document.architecture },
    // containerd reads the image name from the first annotation, and other tools read the second.
    annotations: {
      'io.containerd.image.name': name,
      'org.opencontainers.image.ref.name': name.slice(name.lastIndexOf(':') + 1),
    },
  };
  writeFileSync(join(layout, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests: [descriptor] }));
  writeFileSync(join(layout, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }));
}

/** Rewrites a layer's archive so that it adds to the directories of the base. */
async function placeLayer(path: string, base: MergedDirectory): Promise<void> {
  await using file = await open(path);
  const read = async (offset: number, length: number): Promise<Uint8Array> => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset);
    return buffer.subarray(0, bytesRead);
  };
  try {
    const archive = new ArchiveFile({ read }, (await file.stat()).size);
    const entries: TarEntry[] = [];
    for await (const entry of readTarEntries(archive)) entries.push(placeInBase(base, entry));
    await pipeline(writeTar(entries, archive), createWriteStream(`${path}.placed`));
    renameSync(`${path}.placed`, path);
  } catch (error) {
    throw error instanceof InvalidLayerError ? new UserError(error.message, { cause: error }) : error;
  }
}

/** Copies the layers of the base into a layout, and returns them with the media types of OCI. */
async function copyArchives(
  layout: string,
  { source, layers }: BaseArchives,
): Promise<readonly Descriptor[]> {
  const copied: Descriptor[] = [];
  for (const { digest, size } of layers) {
    const [algorithm = '', hex = ''] = digest.split(':');
    const hash = createHash(algorithm);
    let start: Uint8Array | undefined;
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      for await (const chunk of source.blob(digest, 0)) {
        start ??= chunk;
        hash.update(chunk);
        yield chunk;
      }
    };
    mkdirSync(join(layout, 'blobs', algorithm), { recursive: true });
    await pipeline(chunks, createWriteStream(join(layout, 'blobs', algorithm, hex)));
    if (hash.digest('hex') !== hex) throw new UserError(`the layer ${digest} is damaged`);
    const compression = start && findDecompressor(start)?.program;
    copied.push({ mediaType: compression ? `${layerType}+${compression}` : layerType, digest, size });
  }
  return copied;
}

/** Packs what `.dockerignore` leaves of a directory into a tar archive. All files are owned by root, as in most images. */
function packDirectory(directory: string, archive: string): void {
  const options = ['--owner=0', '--group=0', '--numeric-owner', '--format=posix'];
  // Access times and tar's PID would make the archive differ between builds.
  const headers = '--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime';
  // File capabilities and user attributes belong to the image. SELinux labels and ACLs describe this host.
  const xattrs = ['--xattrs', '--xattrs-include=security.capability', '--xattrs-include=user.*'];
  try {
    const paths = [Buffer.alloc(0), ...new BuildContext(directory).list()];
    const input = Buffer.concat(paths.flatMap((path) => [Buffer.from('./'), path, Buffer.of(0)]));
    const files = ['-C', directory, '--no-recursion', '--no-unquote', '--null', '--files-from=-'];
    execFileSync('tar', [...options, headers, ...xattrs, '-cf', archive, ...files], {
      input,
      stdio: ['pipe', 'ignore', 'pipe'],
    });
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw new UserError(`failed to pack ${directory}: ${(error as Error).message}`, { cause: error });
  }
}

/** Parses a command in either Dockerfile form: `app --port 80` or `["app", "--greeting", "two words"]`. */
export function parseCommand(text: string): readonly string[] {
  if (!text.startsWith('[')) return text.split(/\s+/).filter((word) => word !== '');
  try {
    const args: unknown = JSON.parse(text);
    if (Array.isArray(args) && args.every((word) => typeof word === 'string')) return args;
  } catch {
    // Fall through to the error below.
  }
  throw new UserError(
    `${text} is not a JSON array of strings: expected a value such as ["app", "--port", "80"]`,
  );
}
