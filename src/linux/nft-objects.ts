import { cmd, joinLines } from './command-text.ts';
import type { CommandText } from './command-text.ts';

/**
 * The nftables objects that implement one proxy rule or policy. Names include the table, as in `ip kube-proxy
 * services`.
 */
export interface NftObjects {
  /** Set declarations, by set name. One name must always have the same declaration. */
  readonly sets: ReadonlyMap<CommandText, CommandText>;
  /** The ordered rules of each chain, by chain name. */
  readonly chains: ReadonlyMap<CommandText, readonly CommandText[]>;
  /** The elements that only this rule owns, keyed by `NAME { KEY`. The value is empty for a set element. */
  readonly elements: ReadonlyMap<CommandText, CommandText>;
  /** Set elements that other rules may also need. */
  readonly shared: readonly CommandText[];
}

/** The state before a rule is added or after it is removed. */
export const noObjects: NftObjects = { sets: new Map(), chains: new Map(), elements: new Map(), shared: [] };

/** Collects the commands of one transaction, ordered so that every object exists before it is referenced. */
export class ScriptLines {
  readonly #declared: CommandText[] = [];
  readonly #filled: CommandText[] = [];
  readonly removed: CommandText[] = [];
  readonly added: CommandText[] = [];
  readonly last: CommandText[] = [];

  /** Adds the commands that turn `before` into `after`. Returns the chains that are no longer referenced. */
  change(before: NftObjects, after: NftObjects): readonly CommandText[] {
    for (const [name, declaration] of after.sets) {
      if (!before.sets.has(name)) this.#declared.push(cmd`add set ${name} ${declaration}`);
    }
    for (const [name, rules] of after.chains) {
      const old = before.chains.get(name);
      if (old !== undefined && old.join('\n') === rules.join('\n')) continue;
      if (old === undefined) this.#declared.push(cmd`add chain ${name}`);
      else this.#filled.push(cmd`flush chain ${name}`);
      for (const rule of rules) this.#filled.push(cmd`add rule ${name} ${rule}`);
    }
    for (const [element, verdict] of before.elements) {
      if (after.elements.get(element) !== verdict) this.removed.push(cmd`delete element ${element} }`);
    }
    for (const [element, verdict] of after.elements) {
      if (before.elements.get(element) !== verdict)
        this.added.push(cmd`add element ${element} : ${verdict} }`);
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
