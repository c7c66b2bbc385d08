/** The choice of nodes as an integer program in which pods can be split. Its optimum is a lower bound on the cost. */

import type { Node } from '../../../src/api/types/node.ts';
import { sum } from '../../../src/base/lists.ts';
import { solveWithHighs } from '../../../src/host/policies/highs.ts';
import { priceOf } from '../nodes.ts';
import { domainsOf } from '../risk.ts';
import type { Goal } from './check.ts';
import type { Need } from './needs.ts';

/** With more groups, the numbers of nodes may be fractions, which is faster and gives a weaker bound. */
const integerGroupsMax = 60;
/** Makes a proposal keep present nodes instead of buying equally cheap ones. */
const newNodeSurcharge = 1.005;
const tolerance = 1e-6;

/** Nodes that the needs do not distinguish. A cluster is described by a count for each group. */
interface Group {
  readonly nodes: readonly Node[];
  readonly countMin: number;
  readonly price: number;
  readonly isNew: boolean;
  /** The domain with which all of its nodes are lost. */
  readonly domain: string | undefined;
}

/** A need, with the most that a node of each group contributes. */
type Row = Need & { readonly amounts: readonly number[] };

/** Returns the share by which the room for a resource must exceed the demand. */
export type Headroom = (resource: string) => number;

export class Relaxation {
  readonly groups: readonly Group[];
  readonly #rows: readonly Row[];
  readonly #losesOneNode: boolean;
  /** For each loss, the indexes of the groups that it affects. */
  readonly #losses: readonly (readonly number[])[];
  #isInteger: boolean;

  constructor({ inventory, level, kept }: Goal, offered: readonly Node[], needs: readonly Need[]) {
    const domains = [...domainsOf(offered, level)];
    this.#losesOneNode = domains.length === offered.length;
    const domainOf = new Map(
      domains.flatMap(([domain, nodes]) => nodes.map((node) => [node, domain] as const)),
    );
    const describe = (node: Node): Pick<Group, 'price' | 'isNew' | 'domain'> => ({
      price: priceOf(node)!,
      isNew: !inventory.nodes.includes(node),
      domain: this.#losesOneNode ? undefined : domainOf.get(node),
    });
    // Nodes of one type often differ by a few KiB of memory.
    const keyOf = (node: Node): string =>
      JSON.stringify([
        describe(node),
        kept.nodes.has(node),
        needs.map(({ supply }) => supply.get(node)?.toPrecision(3)),
      ]);
    const groups = Array.from(Map.groupBy(offered, keyOf).values(), (nodes) => ({
      ...describe(nodes[0]!),
      nodes,
      countMin: kept.nodes.has(nodes[0]!) ? nodes.length : 0,
    }));
    const losses = Map.groupBy(groups.keys(), (i) => (this.#losesOneNode ? i : groups[i]!.domain));
    losses.delete(undefined);
    this.groups = groups;
    this.#losses = [...losses.values()];
    this.#rows = needs.map((need) => ({
      ...need,
      amounts: groups.map(({ nodes }) => Math.max(...nodes.map((node) => need.supply.get(node) ?? 0))),
    }));
    this.#isInteger = groups.length <= integerGroupsMax;
  }

  costOf(counts: readonly number[]): number {
    return Number(sum(this.groups.map(({ price }, i) => price * counts[i]!)).toPrecision(12));
  }

  allows(counts: readonly number[]): boolean {
    return this.#rows.every((row) => {
      const [before, after] = this.#supplyOf(row, counts);
      return row.kind === 'hint' || (before >= row.demand && after >= row.demandAfterLoss);
    });
  }

  lowerBound(): number {
    return this.costOf(this.#solve(false, () => 0, 1));
  }

  /** Returns the cheapest counts with this headroom, as far as nodes are offered. */
  propose(headroom: Headroom, usesHints: boolean): readonly number[] {
    return this.#solve(usesHints, headroom, newNodeSurcharge).map((count) => Math.ceil(count - tolerance));
  }

  #supplyOf({ amounts }: Row, counts: readonly number[]): readonly [before: number, afterLoss: number] {
    const total = sum(amounts.map((amount, i) => amount * counts[i]!));
    const lostIn = (i: number): number =>
      amounts[i]! * (this.#losesOneNode ? Math.min(1, counts[i]!) : counts[i]!);
    return [total, total - Math.max(0, ...this.#losses.map((loss) => sum(loss.map(lostIn))))];
  }

  /** The variable `n3` is the count of group 3, and `used3` is 1 if that is positive. */
  #solve(usesHints: boolean, headroom: Headroom, surcharge: number): readonly number[] {
    const { groups } = this;
    const rows = this.#rows.filter(({ kind }) => usesHints || kind !== 'hint');
    const program = [
      'Minimize',
      ...groups.map(({ price, isNew }, i) => `+ ${isNew ? price * surcharge : price} n${i}`),
      'Subject To',
      ...groups.map(({ nodes }, i) => `n${i} - ${nodes.length} used${i} <= 0`),
      ...rows.flatMap((row, r) =>
        this.#constraintsOf(row, `lost${r}`, row.resource === undefined ? 1 : 1 + headroom(row.resource)),
      ),
      'Bounds',
      ...groups.flatMap(({ nodes, countMin }, i) => [
        `${countMin} <= n${i} <= ${nodes.length}`,
        `used${i} <= 1`,
      ]),
      ...(this.#isInteger ? ['General', ...groups.map((_, i) => `n${i} used${i}`)] : []),
      'End',
    ];
    try {
      const { values } = solveWithHighs(program.join('\n'));
      return groups.map((_, i) => (this.#isInteger ? Math.round(values[`n${i}`]!) : values[`n${i}`]!));
    } catch (error) {
      if (!this.#isInteger) throw error;
      // The solver has reached its limit on branches.
      this.#isInteger = false;
      return this.#solve(usesHints, headroom, surcharge);
    }
  }

  /** Amounts are divided by the demand, because bytes and cores are too far apart for the solver. */
  #constraintsOf(row: Row, lost: string, factor: number): readonly string[] {
    const { amounts, demand, demandAfterLoss } = row;
    const [most, mostAfterLoss] = this.#supplyOf(
      row,
      this.groups.map(({ nodes }) => nodes.length),
    );
    const termsOf = (indexes: readonly number[], variable: string): string =>
      indexes.map((i) => `+ ${Math.min(factor, amounts[i]! / demand)} ${variable}${i}`).join(' ');
    const atLeast = (wanted: number, limit: number): string =>
      `>= ${Math.min(factor * wanted, limit) / demand - tolerance}`;
    const total = termsOf([...amounts.keys()], 'n');
    const before = `${total} ${atLeast(demand, most)}`;
    if (demandAfterLoss === 0) return [before];
    return [
      before,
      `${total} - ${lost} ${atLeast(demandAfterLoss, mostAfterLoss)}`,
      ...this.#losses.map((loss) => `${termsOf(loss, this.#losesOneNode ? 'used' : 'n')} - ${lost} <= 0`),
    ];
  }
}
