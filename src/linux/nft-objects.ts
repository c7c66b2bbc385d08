/** What one rule or policy is in nftables. Names carry the table: `ip kube-proxy services`. */
export interface NftObjects {
  /** Declarations by name. */
  readonly sets: ReadonlyMap<string, string>;
  /** Rules by name, in order. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
  /** Values (empty in a set) by `NAME { KEY`, of this rule alone. */
  readonly elements: ReadonlyMap<string, string>;
  /** Elements of sets that other rules may have, too. */
  readonly shared: readonly string[];
}

/** For objects that no rule has. */
export const noObjects: NftObjects = { sets: new Map(), chains: new Map(), elements: new Map(), shared: [] };

/** The lines of a change, in an order in which each finds what it names. */
export class ScriptLines {
  readonly #declared: string[] = [];
  readonly #filled: string[] = [];
  readonly removed: string[] = [];
  readonly added: string[] = [];
  readonly last: string[] = [];

  /** Returns the chains that nothing leads to after it. */
  change(before: NftObjects, after: NftObjects): readonly string[] {
    for (const [name, declaration] of after.sets) {
      if (before.sets.get(name) === declaration) continue;
      if (before.sets.has(name)) this.#declared.push(`delete set ${name}`);
      this.#declared.push(`add set ${name} ${declaration}`);
    }
    for (const [name, rules] of after.chains) {
      const old = before.chains.get(name);
      if (old !== undefined && old.join('\n') === rules.join('\n')) continue;
      if (old === undefined) this.#declared.push(`add chain ${name}`);
      else this.#filled.push(`flush chain ${name}`);
      for (const rule of rules) this.#filled.push(`add rule ${name} ${rule}`);
    }
    for (const [place, verdict] of before.elements) {
      if (after.elements.get(place) !== verdict) this.removed.push(`delete element ${place} }`);
    }
    for (const [place, verdict] of after.elements) {
      if (before.elements.get(place) !== verdict) this.added.push(`add element ${place} : ${verdict} }`);
    }
    const abandoned = [...before.chains.keys()].filter((name) => !after.chains.has(name));
    for (const name of abandoned) this.#filled.push(`flush chain ${name}`);
    for (const name of before.sets.keys()) {
      if (!after.sets.has(name)) this.last.push(`delete set ${name}`);
    }
    return abandoned;
  }

  text(): string {
    const lines = [this.#declared, this.#filled, this.removed, this.added, this.last].flat();
    return lines.map((line) => `${line}\n`).join('');
  }
}
