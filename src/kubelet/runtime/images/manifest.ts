import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../../api/formats/json.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import { RuntimeError } from '../runtime.ts';

/** A reference to content by its digest (OCI image spec, descriptor.md). */
export interface Descriptor {
  readonly mediaType?: unknown;
  /** The content digest, in the form `sha256:…` or `sha512:…`. */
  readonly digest: string;
  readonly size: number;
  readonly platform?: unknown;
  readonly annotations?: Readonly<Record<string, string>> | null;
}

/** An image for one platform. Docker's schema 2 has the same fields. */
export interface Manifest {
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
}

/** An image index, or Docker's manifest list. */
export interface Index {
  readonly manifests: readonly Descriptor[];
}

/** The fields of an image config that the runtime uses. */
export interface ImageConfig {
  readonly config?: {
    readonly Env?: readonly string[] | null;
    readonly Entrypoint?: readonly string[] | null;
    readonly Cmd?: readonly string[] | null;
    readonly User?: string;
    readonly WorkingDir?: string;
    readonly StopSignal?: string;
    /** The keys are the paths that the image declares with `VOLUME`. */
    readonly Volumes?: JsonMap;
  };
}

/** The default PATH for images that do not set one. */
export const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The size limit of an image config, which is read into memory for every container. */
export const configBytesMax = 16 * 1024 * 1024;

const layerTypePattern = /^application\/vnd\.(oci\.image\.layer|docker\.image\.rootfs)\./;

export const manifestTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
];

/**
 * Parses untrusted JSON from a registry. Throws a RuntimeError with the code 'ImagePull' if it is invalid.
 */
export function parseJson(bytes: Uint8Array, what: string): unknown {
  try {
    return JSON.parse(decodeUtf8(bytes));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new RuntimeError('ImagePull', `${what} is not JSON: ${error.message}`);
  }
}

/** Parses a manifest or index. Throws a RuntimeError with the code 'ImagePull' if it is invalid. */
export function parseManifest(bytes: Uint8Array): Manifest | Index {
  const document = mapOf(parseJson(bytes, 'the manifest'));
  // Go writes an empty list as null.
  const [manifests, layers] = ['manifests', 'layers'].map((key) => document[key] ?? []);
  const { config, fsLayers } = document;
  const isIndex = 'manifests' in document && config === undefined;
  if (isIndex && Array.isArray(manifests) && manifests.every(isDescriptor)) return { manifests };
  if (fsLayers !== undefined)
    throw new RuntimeError(
      'ImagePull',
      "the manifest has Docker's obsolete schema 1: convert the image with `skopeo copy --format v2s2`",
    );
  if (!isDescriptor(config) || !Array.isArray(layers) || !layers.every(isDescriptor)) {
    throw new RuntimeError('ImagePull', 'invalid manifest: expected an image manifest or an image index');
  }
  if (config.size > configBytesMax) {
    throw new RuntimeError('ImagePull', `the config of the image exceeds ${configBytesMax} bytes`);
  }
  return { config, layers };
}

/** Validates a descriptor. The digest is checked strictly because it becomes a file name. */
function isDescriptor(value: unknown): value is Descriptor {
  const { digest, size, platform, annotations } = mapOf(value);
  return (
    /^(sha256:[\da-f]{64}|sha512:[\da-f]{128})$/.test(textOf(digest)) &&
    Number.isSafeInteger(size) &&
    Number(size) >= 0 &&
    isMap(platform ?? {}) &&
    isMap(annotations ?? {}) &&
    Object.values(mapOf(annotations)).every((each) => typeof each === 'string')
  );
}

/** Parses an image config. Throws a RuntimeError with the code 'ImagePull' if it is not JSON. */
export function parseConfig(bytes: Uint8Array): NonNullable<ImageConfig['config']> {
  const config = mapOf(fieldOf(parseJson(bytes, 'the config of the image'), 'config'));
  const [Env, Entrypoint, Cmd, User, WorkingDir, StopSignal, Volumes] = [
    'Env',
    'Entrypoint',
    'Cmd',
    'User',
    'WorkingDir',
    'StopSignal',
    'Volumes',
  ].map((key) => fieldOf(config, key));
  return {
    // An entry without a name or a value is not a variable.
    ...(Array.isArray(Env) && { Env: Env.map(textOf).filter((entry) => entry.indexOf('=') > 0) }),
    ...(Array.isArray(Entrypoint) && { Entrypoint: Entrypoint.map(textOf) }),
    ...(Array.isArray(Cmd) && { Cmd: Cmd.map(textOf) }),
    ...(textOf(User) !== '' && { User: textOf(User) }),
    // Make the path absolute, so that no program can mistake it for an option.
    ...(textOf(WorkingDir) !== '' && { WorkingDir: textOf(WorkingDir).replace(/^\/?/, '/') }),
    ...(textOf(StopSignal) !== '' && { StopSignal: textOf(StopSignal) }),
    ...(isMap(Volumes) && { Volumes }),
  };
}

/** Go matches the keys of a JSON object in any case. */
function fieldOf(object: unknown, key: string): unknown {
  return Object.entries(mapOf(object)).findLast(([each]) => each.toLowerCase() === key.toLowerCase())?.[1];
}

/** Returns the digests of an image's uncompressed layers from its config. */
export function diffIdsOf(config: Uint8Array): readonly string[] {
  return listOf(fieldOf(fieldOf(parseJson(config, 'the config of the image'), 'rootfs'), 'diff_ids')).map(
    textOf,
  );
}

/** Omits attachments, such as an SBOM, from a manifest's layers, if the config confirms that they are not layers. */
export function withoutAttachments(layers: readonly Descriptor[], config: Uint8Array): readonly Descriptor[] {
  const proper = layers.filter(({ mediaType }) => layerTypePattern.test(textOf(mediaType)));
  return proper.length > 0 && proper.length === diffIdsOf(config).length ? proper : layers;
}
