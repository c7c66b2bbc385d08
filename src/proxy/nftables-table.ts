import { cmd, joinScripts } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import { noObjects, ScriptLines } from '../linux/nft-objects.ts';
import type { NftObjects } from '../linux/nft-objects.ts';
import { nftObjectsOf } from './nftables-rules.ts';
import { skeletonScript } from './nftables-skeleton.ts';
import type { NftablesCidrs } from './nftables-skeleton.ts';
import type { ProxyRule } from './proxy-rule.ts';
import type { ProxyTableChange } from './proxy-table.ts';

/**
 * Models the proxy's nftables state and generates the scripts that update it. It performs no I/O: the caller
 * applies each script, and does a full sync if that fails.
 */
export class NftablesTable {
  readonly #cidrs: NftablesCidrs;
  readonly #rules = new Map<string, { readonly rule: ProxyRule; readonly objects: NftObjects }>();
  /** The number of rules that need each shared element. */
  readonly #shared = new Map<CommandText, number>();
  /**
   * Unreferenced chains, which are deleted with the next change because kernels before 6.2 release them with
   * a delay.
   */
  #unreferencedChains = new Set<CommandText>();

  constructor(cidrs: NftablesCidrs) {
    this.#cidrs = cidrs;
  }

  rule(key: string): ProxyRule | undefined {
    return this.#rules.get(key)?.rule;
  }

  /** Returns the script that replaces the whole table. */
  script(): CommandText {
    const lines = new ScriptLines();
    // The next change deletes these chains, so they must exist.
    for (const chain of this.#unreferencedChains) lines.added.push(cmd`add chain ${chain}`);
    for (const { objects } of this.#rules.values()) lines.change(noObjects, objects);
    for (const element of this.#shared.keys()) lines.added.push(cmd`add element ${element} }`);
    return joinScripts([skeletonScript(this.#cidrs), lines.text()]);
  }

  /** Updates the model and returns the script that applies the change. */
  change({ set, removed }: ProxyTableChange): CommandText {
    // Rendered before any state changes, so that an exception leaves the table as it was.
    const rendered = set.map((rule) => [rule, nftObjectsOf(rule, this.#cidrs.podCidrs)] as const);
    const lines = new ScriptLines();
    for (const chain of this.#unreferencedChains) lines.last.push(cmd`delete chain ${chain}`);
    const unreferenced = new Set<CommandText>();
    const counts = new Map<CommandText, number>();
    const count = (elements: readonly CommandText[], by: number): void => {
      for (const element of elements) counts.set(element, (counts.get(element) ?? 0) + by);
    };
    const replace = (key: string, rule: ProxyRule | undefined, objects: NftObjects): void => {
      const before = this.#rules.get(key)?.objects ?? noObjects;
      if (rule === undefined) this.#rules.delete(key);
      else this.#rules.set(key, { rule, objects });
      count(before.shared, -1);
      count(objects.shared, 1);
      for (const chain of lines.change(before, objects)) unreferenced.add(chain);
      for (const chain of objects.chains.keys()) {
        if (this.#unreferencedChains.delete(chain))
          lines.last.splice(lines.last.indexOf(cmd`delete chain ${chain}`), 1);
      }
    };
    for (const key of removed) replace(key, undefined, noObjects);
    for (const [rule, objects] of rendered) replace(rule.key, rule, objects);
    for (const [element, by] of counts) {
      const before = this.#shared.get(element) ?? 0;
      const after = before + by;
      if (after === 0) this.#shared.delete(element);
      else this.#shared.set(element, after);
      if (before === 0 && after > 0) lines.added.push(cmd`add element ${element} }`);
      if (before > 0 && after === 0) lines.removed.push(cmd`delete element ${element} }`);
    }
    this.#unreferencedChains = unreferenced;
    return lines.text();
  }
}
