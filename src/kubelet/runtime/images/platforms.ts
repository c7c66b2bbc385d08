/**
 * Selects the image for this machine from an index, like containerd's package `platforms`.
 *
 * Invariant: each manifest that is read is verified against its digest, and a search reads at most
 * `manifestReadsMax`.
 */
import { mapOf, textOf } from '../../../api/formats/json.ts';
import { readAllBytes } from '../../../base/bytes.ts';
import { RuntimeError } from '../runtime.ts';
import { digestOf, requireDigest, type ImageSource } from './blob-download.ts';
import { parseJson, parseManifest, type Descriptor, type Index, type Manifest } from './manifest.ts';

/** The number of manifests and indexes that are read to find one image, which also bounds their nesting. */
const manifestReadsMax = 32;

/** Other names of an architecture, each with the variant that it implies. */
const aliases: ReadonlyMap<string, readonly [architecture: string, variant?: string]> = new Map([
  ['x86_64', ['amd64']],
  ['x86-64', ['amd64']],
  ['i386', ['386']],
  ['aarch64', ['arm64']],
  ['armhf', ['arm', 'v7']],
  ['armel', ['arm', 'v6']],
]);
/** The 32-bit architecture whose images are used if there is no native one. */
const fallbacks: Readonly<Record<string, string>> = { amd64: '386', arm64: 'arm' };
/** The variant that every CPU of an architecture supports if it runs Node.js. An image without a variant has it. */
const baselineVariants: Readonly<Record<string, number>> = { amd64: 1, arm: 7, arm64: 8 };
const ranks = { fallback: 50, withoutPlatform: 100, newerVariant: 200, unknownVariant: 1000 } as const;

/** Returns the entries of an index that may run on `architecture`, the best one first. */
export function rankManifests<Entry extends Descriptor>(
  { manifests }: { readonly manifests: readonly Entry[] },
  architecture: string,
): readonly Entry[] {
  const rank = ({ platform }: Descriptor): number => rankOf(platform, architecture);
  return manifests.filter((entry) => rank(entry) < Infinity).toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Searches an index and those nested in it for the best image. Returns its manifest, and the digest of the entry of
 * `index` that leads to it. An entry without a platform is checked by its config, and otherwise is the last resort.
 */
export async function findManifest(
  source: ImageSource,
  index: Index,
  architecture: string,
  name: string,
): Promise<FoundManifest> {
  const remaining: { readonly entry: Descriptor; readonly digest: string }[] = [];
  const offered = new Set<string>();
  const enter = (nested: Index, digest?: string): void => {
    for (const { platform } of nested.manifests) offered.add(describePlatform(platform));
    const entries = rankManifests(nested, architecture).slice(0, manifestReadsMax + 1);
    remaining.unshift(...entries.map((entry) => ({ entry, digest: digest ?? entry.digest })));
  };
  enter(index);
  let lastResort: FoundManifest | undefined;
  for (let reads = 0; remaining.length > 0 && reads < manifestReadsMax; reads++) {
    const { entry, digest } = remaining.shift()!;
    const bytes = await source.manifest(entry.digest);
    requireDigest(entry.digest, bytes, name);
    const manifest = parseManifest(bytes);
    if ('manifests' in manifest) {
      enter(manifest, digest);
      continue;
    }
    const hasRivals = remaining.length > 0 || lastResort !== undefined;
    if (hasArchitecture(entry.platform) || !hasRivals) return { manifest, digest };
    const { config } = manifest;
    const platform = parseJson(
      await readAllBytes(source.blob(config.digest, 0), config.size),
      'the config of the image',
    );
    if (hasArchitecture(platform) && rankOf(platform, architecture) < Infinity) return { manifest, digest };
    lastResort ??= { manifest, digest };
  }
  if (lastResort !== undefined) return lastResort;
  offered.delete('');
  const cause =
    remaining.length > 0
      ? `its indexes have more than ${manifestReadsMax} nested entries`
      : `available platforms are ${[...offered].join(', ') || 'none'}`;
  throw new RuntimeError('ImagePull', `${name} has no image for linux/${architecture}: ${cause}`);
}

/** Returns the best image of a manifest or an index. For an index, the digest is its own, which is what users pin. */
export async function selectManifest(
  source: ImageSource,
  bytes: Uint8Array,
  architecture: string,
  name: string,
): Promise<FoundManifest> {
  const parsed = parseManifest(bytes);
  const { manifest } =
    'manifests' in parsed ? await findManifest(source, parsed, architecture, name) : { manifest: parsed };
  return { manifest, digest: digestOf(bytes) };
}

export interface FoundManifest {
  readonly manifest: Manifest;
  readonly digest: string;
}

function hasArchitecture(platform: unknown): boolean {
  return textOf(mapOf(platform)['architecture']) !== '';
}

function describePlatform(platform: unknown): string {
  const { os, architecture, variant } = mapOf(platform);
  return [os, architecture, variant]
    .map(textOf)
    .filter((part) => part !== '')
    .join('/');
}

/**
 * Ranks a platform, the best one lowest: the baseline variant, older variants, the 32-bit fallback, and no platform.
 * Newer variants come last, because the CPU may lack their instructions. Another platform has the rank Infinity.
 */
function rankOf(platform: unknown, own: string): number {
  const field = (key: string): string => textOf(mapOf(platform)[key]).toLowerCase();
  if (!['', 'linux'].includes(field('os'))) return Infinity;
  if (!hasArchitecture(platform)) return ranks.withoutPlatform;
  const [architecture, variant = field('variant')] = aliases.get(field('architecture')) ?? [
    field('architecture'),
  ];
  if (architecture !== own && architecture !== fallbacks[own]) return Infinity;
  const baseline = baselineVariants[architecture] ?? 0;
  const version = variant === '' ? baseline : Number(/^v?(\d\d?(?:\.\d)?)$/.exec(variant)?.[1]);
  if (Number.isNaN(version)) return ranks.unknownVariant;
  const distance = version - (baselineVariants[own] ?? 0);
  if (distance > 0) return ranks.newerVariant + distance;
  return (architecture === own ? 0 : ranks.fallback) - distance;
}
