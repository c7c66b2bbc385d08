import { isNodeReady } from '../api/nodes/node-state.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import { keyOf } from '../client/informer.ts';
import { element } from '../page/element.ts';
import { podStateLabels, podStateOf, podStates, type PodState } from '../diagnosis/pod-states.ts';
import { cellAt, layOutTiles, type TileLayout } from './tile-layout.ts';

/** The target height of the map. It is exceeded only if the smallest cells do not fit. */
const targetHeight = 560;

/** A node or pod that is selected on the map. */
export type MapSelection =
  | { readonly kind: 'node'; readonly name: string }
  | { readonly kind: 'pod'; readonly key: string };

interface Row {
  readonly node: Node;
  readonly pods: readonly Pod[];
}

/** Draws the cluster on one canvas, with a tile for each node and a cell for each of its pods. */
export class ClusterMap {
  readonly canvas = element('canvas', {
    tabIndex: 0,
    height: 0,
    role: 'application',
    'aria-label': 'nodes and their pods: use the arrow keys to move and Enter to show details',
  });
  readonly #tip = element('div', { id: 'tip', role: 'status', hidden: true });
  readonly #select: (choice: MapSelection) => void;
  #rows: readonly Row[] = [];
  #layout: TileLayout | undefined;
  /** The keyboard focus: a tile, and a cell in it or -1 for the node itself. */
  #focus = { tile: 0, cell: -1 };

  constructor(select: (choice: MapSelection) => void) {
    this.#select = select;
    document.body.append(this.#tip);
    const { canvas } = this;
    canvas.addEventListener('pointermove', (event) => this.#onPointerMove(event));
    canvas.addEventListener('pointerleave', () => (this.#tip.hidden = true));
    canvas.addEventListener('click', (event) => {
      const position = this.#positionAt(event.offsetX, event.offsetY);
      if (position === undefined) return;
      this.#focus = position;
      this.#select(this.#selectionAt(position)!);
    });
    canvas.addEventListener('keydown', (event) => this.#onKeyDown(event));
    canvas.addEventListener('blur', () => (this.#tip.hidden = true));
  }

  /** Draws the map. Pods for which `isHighlighted` returns false are dimmed. */
  draw(
    nodes: readonly Node[],
    pods: readonly Pod[],
    isHighlighted: (pod: Pod) => boolean,
    selected: MapSelection | undefined,
  ): void {
    const byNode = new Map<string, Pod[]>(nodes.map(({ metadata }) => [metadata.name, []]));
    for (const pod of pods) byNode.get(pod.spec.nodeName ?? '')?.push(pod);
    this.#rows = nodes.map((node) => ({ node, pods: byNode.get(node.metadata.name)! }));
    const width = this.canvas.clientWidth;
    const most = this.#rows.reduce((max, row) => Math.max(max, row.pods.length), 0);
    const layout = layOutTiles(nodes.length, most, width, targetHeight);
    this.#layout = layout;
    const scale = devicePixelRatio;
    const [pixelWidth, pixelHeight] = [Math.round(width * scale), Math.round(layout.height * scale)];
    if (this.canvas.width !== pixelWidth || this.canvas.height !== pixelHeight) {
      this.canvas.width = pixelWidth;
      this.canvas.height = pixelHeight;
      this.canvas.style.height = `${layout.height}px`;
    }
    const context = this.canvas.getContext('2d')!;
    context.setTransform(scale, 0, 0, scale, 0, 0);
    context.clearRect(0, 0, width, layout.height);
    this.#paint(context, layout, isHighlighted, selected);
  }

  #paint(
    context: CanvasRenderingContext2D,
    layout: TileLayout,
    isHighlighted: (pod: Pod) => boolean,
    selected: MapSelection | undefined,
  ): void {
    const style = getComputedStyle(document.documentElement);
    const color = (name: string): string => style.getPropertyValue(`--${name}`).trim();
    const colors = new Map<PodState, string>(podStates.map((state) => [state, color(state)]));
    const [tileColor, faint, text, bad, ring] = ['tile', 'faint', 'text', 'bad', 'chosen'].map(color) as [
      string,
      string,
      string,
      string,
      string,
    ];
    const { tileWidth, tileHeight, title, cell } = layout;
    context.font = '12px system-ui, sans-serif';
    context.textBaseline = 'middle';
    for (const [i, { node, pods }] of this.#rows.entries()) {
      const { x, y } = layout.tiles[i]!;
      const isReady = isNodeReady(node);
      context.fillStyle = tileColor;
      // Inset the box so that its outline stays inside the canvas.
      roundedBox(context, x + 1, y + 1, tileWidth - 2, tileHeight - 2, title > 0 ? 7 : 3);
      context.fill();
      const isSelected = selected?.kind === 'node' && selected.name === node.metadata.name;
      if (!isReady || isSelected || node.spec.unschedulable === true) {
        context.strokeStyle = isSelected ? ring : isReady ? faint : bad;
        context.lineWidth = isSelected ? 2 : 1.5;
        context.setLineDash(isReady && !isSelected ? [3, 3] : []);
        context.stroke();
        context.setLineDash([]);
      }
      if (title > 0) {
        context.fillStyle = isReady ? text : bad;
        const name = shortened(context, node.metadata.name, tileWidth - 16);
        context.fillText(name, x + 8, y + 6 + title / 2);
      }
      for (const [j, pod] of pods.entries()) {
        const at = cellAt(layout, j);
        context.globalAlpha = isHighlighted(pod) ? 1 : 0.18;
        context.fillStyle = colors.get(podStateOf(pod))!;
        if (cell < 6) context.fillRect(x + at.x, y + at.y, cell, cell);
        else {
          roundedBox(context, x + at.x, y + at.y, cell, cell, cell / 4);
          context.fill();
        }
        if (selected?.kind !== 'pod' || selected.key !== keyOf(pod)) continue;
        context.globalAlpha = 1;
        context.strokeStyle = ring;
        context.lineWidth = 2;
        context.strokeRect(x + at.x - 1, y + at.y - 1, cell + 2, cell + 2);
      }
      context.globalAlpha = 1;
    }
  }

  #positionAt(x: number, y: number): { tile: number; cell: number } | undefined {
    const layout = this.#layout;
    if (layout === undefined) return undefined;
    const tile = layout.tiles.findIndex(
      (each) => x >= each.x && x < each.x + layout.tileWidth && y >= each.y && y < each.y + layout.tileHeight,
    );
    if (tile < 0) return undefined;
    const { x: left, y: top } = layout.tiles[tile]!;
    const cell = this.#rows[tile]!.pods.findIndex((_, i) => {
      const at = cellAt(layout, i);
      const [dx, dy] = [x - left - at.x, y - top - at.y];
      return dx >= 0 && dx < layout.step && dy >= 0 && dy < layout.step;
    });
    return { tile, cell };
  }

  #selectionAt({ tile, cell }: { tile: number; cell: number }): MapSelection | undefined {
    const row = this.#rows[tile];
    if (row === undefined) return undefined;
    const pod = row.pods[cell];
    return pod === undefined
      ? { kind: 'node', name: row.node.metadata.name }
      : { kind: 'pod', key: keyOf(pod) };
  }

  #onPointerMove({ offsetX, offsetY, clientX, clientY }: PointerEvent): void {
    const position = this.#positionAt(offsetX, offsetY);
    this.canvas.style.cursor = position === undefined ? 'default' : 'pointer';
    this.#showTooltip(position, clientX, clientY);
  }

  #showTooltip(position: { tile: number; cell: number } | undefined, x: number, y: number): void {
    this.#tip.hidden = position === undefined;
    if (position === undefined) return;
    const { node, pods } = this.#rows[position.tile]!;
    const pod = pods[position.cell];
    const { name } = node.metadata;
    this.#tip.textContent =
      pod === undefined
        ? `${name}: ${isNodeReady(node) ? 'ready' : 'not ready'}, ${pods.length} pods`
        : `${keyOf(pod)}: ${podStateLabels[podStateOf(pod)]}, on ${name}`;
    const { offsetWidth } = this.#tip;
    this.#tip.style.left = `${Math.min(x + 14, innerWidth - offsetWidth - 8)}px`;
    this.#tip.style.top = `${y + 18}px`;
  }

  #onKeyDown(event: KeyboardEvent): void {
    const columns = this.#layout?.columns ?? 1;
    const { tile, cell } = this.#focus;
    const last = this.#rows.length - 1;
    const podsOf = (index: number): number => this.#rows[index]?.pods.length ?? 0;
    if (last < 0) return;
    if (event.key === 'Enter') return this.#select(this.#selectionAt(this.#focus)!);
    else if (event.key === 'ArrowRight' && cell + 1 < podsOf(tile)) this.#focus = { tile, cell: cell + 1 };
    else if (event.key === 'ArrowRight') this.#focus = { tile: Math.min(tile + 1, last), cell: -1 };
    else if (event.key === 'ArrowLeft' && cell >= 0) this.#focus = { tile, cell: cell - 1 };
    else if (event.key === 'ArrowLeft' && tile > 0)
      this.#focus = { tile: tile - 1, cell: podsOf(tile - 1) - 1 };
    else if (event.key === 'ArrowDown') this.#focus = { tile: Math.min(tile + columns, last), cell: -1 };
    else if (event.key === 'ArrowUp') this.#focus = { tile: Math.max(tile - columns, 0), cell: -1 };
    else return;
    event.preventDefault();
    const layout = this.#layout!;
    const { x, y } = layout.tiles[this.#focus.tile]!;
    const at = this.#focus.cell < 0 ? { x: 0, y: 0 } : cellAt(layout, this.#focus.cell);
    const box = this.canvas.getBoundingClientRect();
    this.#showTooltip(this.#focus, box.left + x + at.x, box.top + y + at.y);
  }
}

function roundedBox(
  context: CanvasRenderingContext2D,
  x: number,
  y: number,
  width: number,
  height: number,
  radius: number,
): void {
  context.beginPath();
  context.roundRect(x, y, width, height, radius);
}

function shortened(context: CanvasRenderingContext2D, text: string, width: number): string {
  if (context.measureText(text).width <= width) return text;
  let length = text.length - 1;
  while (length > 1 && context.measureText(`…${text.slice(-length)}`).width > width) length--;
  return `…${text.slice(-length)}`;
}
