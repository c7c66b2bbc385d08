import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';

/** Builds small OCI images, which tests import into a runtime instead of using a registry. */

export interface ImageFile {
  /** A directory ends with a slash. A Buffer can hold a name that is not UTF-8. */
  readonly path: string | Buffer;
  readonly bytes?: Uint8Array;
  /** The target of a symbolic link. */
  readonly link?: string;
  readonly hardLink?: string;
  /** The tar type flag, for devices and FIFOs. */
  readonly type?: string;
  readonly device?: readonly [major: number, minor: number];
  /** Defaults to 0o755. */
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly mtime?: number;
  readonly xattrs?: Readonly<Record<string, string | Buffer>>;
}

/** Returns a tar of an OCI layout with one single-layer amd64 image, which runtimes import as `name`. */
export function imageArchive(
  name: string,
  files: readonly ImageFile[],
  entrypoint: readonly string[],
): Buffer {
  return tar(imageLayout(name, [tar(files)], { Entrypoint: entrypoint, Env: ['PATH=/bin'] }));
}

/** Writes the files of `imageLayout` to a directory. */
export function writeLayout(directory: string, files: readonly ImageFile[]): void {
  mkdirSync(`${directory}/blobs/sha256`, { recursive: true });
  for (const { path, bytes = '' } of files) writeFileSync(`${directory}/${path}`, bytes);
}

/** The files of an OCI layout with one image. `layers` are archives, starting with the lowest. */
export function imageLayout(
  name: string,
  layers: readonly Buffer[],
  runConfig: object = {},
  architecture = 'amd64',
): ImageFile[] {
  const blobs: ImageFile[] = [];
  const add = (mediaType: string, bytes: Buffer) => {
    const hash = sha256(bytes);
    blobs.push({ path: `blobs/sha256/${hash}`, bytes });
    return { mediaType, digest: `sha256:${hash}`, size: bytes.length };
  };
  const config = {
    architecture,
    os: 'linux',
    config: runConfig,
    rootfs: { type: 'layers', diff_ids: layers.map((layer) => `sha256:${sha256(layer)}`) },
  };
  const manifest = {
    schemaVersion: 2,
    config: add('application/vnd.oci.image.config.v1+json', json(config)),
    layers: layers.map((layer) => add('application/vnd.oci.image.layer.v1.tar', layer)),
  };
  const described = add('application/vnd.oci.image.manifest.v1+json', json(manifest));
  const index = {
    schemaVersion: 2,
    manifests: [{ ...described, annotations: { 'io.containerd.image.name': name } }],
  };
  return [
    { path: 'oci-layout', bytes: json({ imageLayoutVersion: '1.0.0' }) },
    { path: 'index.json', bytes: json(index) },
    ...blobs,
  ];
}

/**
 * Returns a 129-byte amd64 executable for pod sandboxes: an ELF header, one segment that covers the whole
 * file, and a loop that calls pause(2).
 */
export function pauseProgram(): Buffer {
  const base = 0x400000n;
  const bytes = Buffer.alloc(129);
  bytes.set([0x7f, 0x45, 0x4c, 0x46, 2, 1, 1]);
  bytes.writeUInt16LE(2, 16); // e_type: ET_EXEC
  bytes.writeUInt16LE(62, 18); // e_machine: EM_X86_64
  bytes.writeUInt32LE(1, 20);
  bytes.writeBigUInt64LE(base + 120n, 24); // e_entry
  bytes.writeBigUInt64LE(64n, 32); // e_phoff
  bytes.writeUInt16LE(64, 52);
  bytes.writeUInt16LE(56, 54);
  bytes.writeUInt16LE(1, 56);
  bytes.writeUInt32LE(1, 64); // p_type: PT_LOAD
  bytes.writeUInt32LE(5, 68); // p_flags: PF_R | PF_X
  bytes.writeBigUInt64LE(base, 80);
  bytes.writeBigUInt64LE(base, 88);
  bytes.writeBigUInt64LE(129n, 96);
  bytes.writeBigUInt64LE(129n, 104);
  bytes.writeBigUInt64LE(0x1000n, 112);
  bytes.set([0xb8, 34, 0, 0, 0, 0x0f, 0x05, 0xeb, 0xf7], 120);
  return bytes;
}

export function tar(files: readonly ImageFile[]): Buffer {
  return Buffer.concat([...files.flatMap(entryBlocks), Buffer.alloc(1024)]);
}

function entryBlocks(file: ImageFile): Uint8Array[] {
  const { bytes = new Uint8Array(0), link, hardLink, mode = 0o755, uid = 0, gid = 0, device = [0, 0] } = file;
  const path = Buffer.from(file.path);
  const target = Buffer.from(link ?? hardLink ?? '');
  const records = [
    ...(path.length > 100 ? [paxRecord('path', path)] : []),
    ...(target.length > 100 ? [paxRecord('linkpath', target)] : []),
    ...Object.entries({ uid, gid }).flatMap(([key, id]) => (id < 8 ** 7 ? [] : [paxRecord(key, String(id))])),
    ...Object.entries(file.xattrs ?? {}).map(([name, value]) => paxRecord(`SCHILY.xattr.${name}`, value)),
  ];
  const head = Buffer.alloc(512);
  const writeOctal = (value: number, offset: number, digits: number) =>
    head.write((value % 8 ** digits).toString(8).padStart(digits, '0'), offset);
  path.copy(head, 0, 0, 100);
  writeOctal(mode, 100, 7);
  writeOctal(uid, 108, 7);
  writeOctal(gid, 116, 7);
  writeOctal(bytes.length, 124, 11);
  writeOctal(file.mtime ?? 0, 136, 11);
  head.write('        ', 148);
  const isDirectory = path.at(-1) === 0x2f;
  head.write(
    file.type ?? (link !== undefined ? '2' : hardLink !== undefined ? '1' : isDirectory ? '5' : '0'),
    156,
  );
  target.copy(head, 157, 0, 100);
  head.write('ustar\x0000', 257);
  writeOctal(device[0], 329, 7);
  writeOctal(device[1], 337, 7);
  const sum = head.reduce((total, byte) => total + byte, 0);
  head.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148);
  return [
    ...(records.length === 0 ? [] : entryBlocks({ path: 'pax', type: 'x', bytes: Buffer.concat(records) })),
    head,
    bytes,
    Buffer.alloc((512 - (bytes.length % 512)) % 512),
  ];
}

function paxRecord(key: string, value: string | Buffer): Buffer {
  const rest = Buffer.concat([Buffer.from(` ${key}=`), Buffer.from(value), Buffer.from('\n')]);
  let length = rest.length;
  while (length !== rest.length + String(length).length) length++;
  return Buffer.concat([Buffer.from(String(length)), rest]);
}

function json(value: object): Buffer {
  return Buffer.from(JSON.stringify(value));
}

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}
