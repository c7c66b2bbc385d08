interface ImageNames {
  readonly tags: readonly string[];
  readonly digests: readonly string[];
  readonly importedNames?: readonly string[];
}

/**
 * Converts an entry of an agent's images.json. Its layers cannot be converted, because their archives were not retained,
 * so the image store pulls those of format 1 again.
 */
export function migrateImage<T extends ImageNames>(stored: T): T {
  return {
    retiredLayers: [],
    ...stored,
    tags: withCurrentNames(stored.tags),
    digests: withCurrentNames(stored.digests),
    importedNames: withCurrentNames(stored.importedNames ?? []),
  };
}

/** Earlier releases stored `index.docker.io/…` as it was written. */
function withCurrentNames(names: readonly string[]): readonly string[] {
  const converted = names.map((name) =>
    name.replace(/^index\.docker\.io\/(.*)/, (_, path: string) =>
      path.includes('/') ? `docker.io/${path}` : `docker.io/library/${path}`,
    ),
  );
  return [...new Set(converted)];
}
