/** The position of a node's tile on the map, in CSS pixels. */
export interface Tile {
  readonly x: number;
  readonly y: number;
}

/** The layout of the map, with an equally sized tile per node and a cell per pod. */
export interface TileLayout {
  readonly tiles: readonly Tile[];
  readonly tileWidth: number;
  readonly tileHeight: number;
  /** The number of tiles per row. */
  readonly columns: number;
  /** `cell` is the side length of a cell, and `step` is the distance from one cell to the next. */
  readonly cell: number;
  readonly step: number;
  /** The number of cells per row of a tile. */
  readonly cellColumns: number;
  /** The height of the node name's line, or 0 if there is no room for names. */
  readonly title: number;
  readonly height: number;
}

const cellSizes = [26, 22, 18, 15, 12, 10, 8, 7, 6, 5, 4, 3];
/** Returns the minimum width of a tile that shows a name, for the given cell size. */
const namedWidthMin = (cell: number): number => Math.max(108, 7 * cell);
const titleHeight = 18;

/**
 * Returns the layout with the largest cells that fits into `width` × `targetHeight`. If none fits, the map is
 * taller.
 */
export function layOutTiles(
  nodeCount: number,
  podsPerNodeMax: number,
  width: number,
  targetHeight: number,
): TileLayout {
  let layout: TileLayout | undefined;
  for (const cell of cellSizes) {
    layout = layoutWith(cell, nodeCount, Math.max(podsPerNodeMax, 4), width);
    if (layout.height <= targetHeight) break;
  }
  return layout!;
}

function layoutWith(cell: number, nodeCount: number, podCount: number, width: number): TileLayout {
  const isLarge = cell >= 8;
  const [padding, gap, step] = [isLarge ? 8 : 3, isLarge ? 10 : 4, cell + (isLarge ? 3 : 1)];
  const title = isLarge ? titleHeight : 0;
  const narrow = Math.ceil(Math.sqrt(podCount * 1.8));
  const cellColumns = Math.max(narrow, isLarge ? Math.ceil((namedWidthMin(cell) - 2 * padding) / step) : 0);
  const rows = Math.ceil(podCount / cellColumns);
  const tileWidth = cellColumns * step - (step - cell) + 2 * padding;
  const tileHeight = rows * step - (step - cell) + 2 * padding + title;
  const columns = Math.max(1, Math.floor((width + gap) / (tileWidth + gap)));
  const tiles = Array.from({ length: nodeCount }, (_, i) => ({
    x: (i % columns) * (tileWidth + gap),
    y: Math.floor(i / columns) * (tileHeight + gap),
  }));
  const height = Math.max(1, Math.ceil(nodeCount / columns)) * (tileHeight + gap) - gap;
  return { tiles, tileWidth, tileHeight, columns, cell, step, cellColumns, title, height };
}

/** Returns the position of a cell within its tile. */
export function cellAt({ cellColumns, step, title, cell }: TileLayout, index: number): Tile {
  const padding = cell >= 8 ? 8 : 3;
  return {
    x: padding + (index % cellColumns) * step,
    y: padding + title + Math.floor(index / cellColumns) * step,
  };
}
