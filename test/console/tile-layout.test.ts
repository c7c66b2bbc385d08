import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { cellAt, layOutTiles } from '../../src/console/tile-layout.ts';
import { propertyRuns } from '../thorough.ts';

describe('the map', () => {
  it('shows names while there is room, and fits 1000 nodes on one screen', () => {
    expect(layOutTiles(3, 12, 1400, 560)).toMatchObject({ cell: 26, title: 18 });
    const many = layOutTiles(1000, 16, 1400, 560);
    expect(many.title).toBe(0);
    expect(many.height).toBeLessThan(700);
  });

  it('never overlaps tiles, and keeps every cell inside its tile', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 1500 }),
        fc.integer({ min: 0, max: 110 }),
        fc.integer({ min: 300, max: 2000 }),
        (nodes, pods, width) => {
          const layout = layOutTiles(nodes, pods, width, 560);
          const { tiles, tileWidth, tileHeight, columns, height, cell } = layout;
          expect(new Set(tiles.map(({ x, y }) => `${x} ${y}`)).size).toBe(nodes);
          for (const { x, y } of tiles) {
            if (columns > 1) expect(x + tileWidth).toBeLessThanOrEqual(width);
            expect(y + tileHeight).toBeLessThanOrEqual(height);
          }
          if (tiles.length > 1 && columns > 1) expect(tiles[1]!.x).toBeGreaterThan(tileWidth);
          for (let i = 0; i < pods; i++) {
            const { x, y } = cellAt(layout, i);
            expect(x + cell).toBeLessThanOrEqual(tileWidth);
            expect(y + cell).toBeLessThanOrEqual(tileHeight);
          }
        },
      ),
      { numRuns: propertyRuns(60) },
    );
  });
});
