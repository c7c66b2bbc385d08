import { cmd, joinLines } from './command-text.ts';
import type { CommandText } from './command-text.ts';

/** What one rule or policy is in nftables. Names carry the table: `ip kube-proxy services`. */
export interface NftObjects {
  /** Declarations by name. */
  readonly sets: ReadonlyMap<CommandText, CommandText>;
  /** Rules by name, in order. */
  readonly chains: ReadonlyMap<CommandText, readonly CommandText[]>;
  /** Values (empty in a set) by `NAME { KEY`, of this rule alone. */
  readonly elements: ReadonlyMap<CommandText, CommandText>;
  /** Elements of sets that other rules may have, too. */
  readonly shared: readonly CommandText[];
}

/** For objects that no rule has. */
export const noObjects: NftObjects = { sets: new Map(), chains: new Map(), elements: new Map(), shared: [] };

/** The lines of a change, in an order in which each finds what it names. */
export class ScriptLines {
  readonly #declared: CommandText[] = [];
  readonly #filled: CommandText[] = [];
  readonly removed: CommandText[] = [];
  readonly added: CommandText[] = [];
  readonly last: CommandText[] = [];

  /** Returns the chains that nothing leads to after it. */
  change(before: NftObjects, after: NftObjects): readonly CommandText[] {
    for (const [name, declaration] of after.sets) {
      if (before.sets.get(name) === declaration) continue;
      if (before.sets.has(name)) this.#declared.push(cmd`delete set ${name}`);
      this.#declared.push(cmd`add set ${name} ${declaration}`);
    }
    for (const [name, rules] of after.chains) {
      const old = before.chains.get(name);
      if (old !== undefined && old.join('\n') === rules.join('\n')) continue;
      if (old === undefined) this.#declared.push(cmd`add chain ${name}`);
      else this.#filled.push(cmd`flush chain ${name}`);
      for (const rule of rules) this.#filled.push(cmd`add rule ${name} ${rule}`);
    }
    for (const [place, verdict] of before.elements) {
      if (after.elements.get(place) !== verdict) this.removed.push(cmd`delete element ${place} }`);
    }
    for (const [place, verdict] of after.elements) {
      if (before.elements.get(place) !== verdict) this.added.push(cmd`add element ${place} : ${verdict} }`);
    }
    const abandoned = [...before.chains.keys()].filter((name) => !after.chains.has(name));
    for (const name of abandoned) this.#filled.push(cmd`flush chain ${name}`);
    for (const name of before.sets.keys()) {
      if (!after.sets.has(name)) this.last.push(cmd`delete set ${name}`);
    }
    return abandoned;
  }

  text(): CommandText {
    return joinLines([this.#declared, this.#filled, this.removed, this.added, this.last].flat());
  }
}
