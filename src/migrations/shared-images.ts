import { Format } from './format.ts';

export const sharedImagesFormat = new Format('shared image store format', 1);

interface ListedImage {
  readonly id: string;
  readonly tags: readonly string[];
  readonly digests: readonly string[];
  readonly importedNames: readonly string[];
}

/**
 * Converts the images.json of a local cluster's nodes into the cluster's imported images and the list of each node.
 * Every node keeps what each of its names refers to. If nodes disagree about an imported name, a later node gets the
 * image of the first one.
 */
export function splitImageLists<T extends ListedImage>(
  nodes: readonly (readonly T[])[],
): { readonly imported: readonly T[]; readonly own: readonly (readonly T[])[] } {
  const imported: T[] = [];
  for (const image of nodes.flat()) {
    const names = image.importedNames.filter(
      (name) => !imported.some((each) => each.importedNames.includes(name)),
    );
    if (names.length === 0) continue;
    const position = imported.findIndex(({ id }) => id === image.id);
    const importedNames = [...(imported[position]?.importedNames ?? []), ...names];
    const tags = importedNames.filter((name) => !name.includes('@'));
    imported[position < 0 ? imported.length : position] = { ...image, tags, importedNames };
  }
  const isCovered = ({ id, tags, digests }: T): boolean =>
    imported.some(
      (each) =>
        each.id === id &&
        [...tags, ...digests].every((name) => [...each.tags, ...each.digests].includes(name)),
    );
  return { imported, own: nodes.map((images) => images.filter((image) => !isCovered(image))) };
}
