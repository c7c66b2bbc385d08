/** An interpreter for the part of nftables that drydock writes. It throws on anything that it does not know. */

import { ok } from 'node:assert';
import { BlockList } from 'node:net';

const field = String.raw`(?:ip6? [sd]addr|meta l4proto|meta mark and \w+|\w+ [sd]port|fib [sd]addr type|ct state|ct direction|[io]ifname|tcp flags & syn)`;
const fields = String.raw`(${field}(?: \. ${field})*)`;
const lookUp = new RegExp(String.raw`^(?:dnat ip6? to )?${fields} (v?map) @(\S+)`);
const comparison = new RegExp(String.raw`^${fields} (!= |== )?(\{.*?\}|\S+)`);

const containment = new Map<string, boolean>();

export function isInCidr(address: string, cidr: string): boolean {
  const key = `${address} ${cidr}`;
  if (!containment.has(key)) {
    const [network, bits] = cidr.split('/');
    const [own, family] = [address, cidr].map((each) => (each.includes(':') ? 'ipv6' : 'ipv4'));
    const list = new BlockList();
    list.addSubnet(network, Number(bits), family);
    containment.set(key, own === family && list.check(address, family));
  }
  return containment.get(key);
}

function matches(actual: string, value: string): boolean {
  if (value.includes('/')) return isInCidr(actual, value);
  const range = /^(\d+)-(\d+)$/.exec(value);
  if (range) return Number(range[1]) <= Number(actual) && Number(actual) <= Number(range[2]);
  return actual === value.replaceAll('"', '') || Number(actual) === Number(value);
}

export class NftModel {
  /** Chains, sets and maps by `FAMILY TABLE NAME`. */
  readonly objects = new Map();
  readonly #localAddresses;

  constructor(localAddresses: readonly string[] = []) {
    this.#localAddresses = localAddresses;
  }

  /** Like the kernel, it rejects a reference to a missing object, and the deletion of one that is in use. */
  apply(script: string): this {
    const commands = script.replaceAll(/^table (\S+ \S+) \{\n([^]*?)^\}/gm, (_, table, body) =>
      [...body.matchAll(/^ {2}(set|map|chain) (\S+) \{(?: (.*) \}$|\n([^]*?)^ {2}\})/gm)]
        .flatMap(([, kind, name, line, lines = line]) => {
          const rules = lines
            .replaceAll(/#.*/g, '')
            .split(/[;\n]/)
            .map((each) => each.trim())
            .filter(Boolean);
          const type = rules[0].startsWith('type ') ? rules.shift() : '';
          return [
            `add ${kind} ${table} ${name} ${type}`,
            ...rules.map((rule) => `add rule ${table} ${name} ${rule}`),
          ];
        })
        .join('\n'),
    );
    for (const line of commands.split('\n')) if (line !== '') this.#execute(line);
    return this;
  }

  #execute(line: string): void {
    const [, verb, kind, table, name, rest] = /^(\w+) (\w+) (\S+ \S+) ?(\S*) ?(.*)$/.exec(line);
    const id = `${table} ${name}`;
    const object = this.objects.get(id);
    const siblings = () => [...this.objects].filter(([, each]) => each.table === table);
    if (kind === 'table') {
      if (verb === 'delete') for (const [each] of siblings()) this.objects.delete(each);
      return;
    }
    if (verb === 'add' && kind !== 'rule' && kind !== 'element') {
      this.objects.set(id, object ?? { table, name, type: rest, rules: [], elements: {} });
      return;
    }
    ok(
      object && referencesOf(rest).every((each) => this.objects.has(`${table} ${each}`)),
      `missing object: ${line}`,
    );
    if (kind === 'element') {
      const [key, value = ''] = rest.slice(2, -2).split(' : ');
      ok(key in object.elements === (verb === 'delete'), `duplicate or missing element: ${line}`);
      if (verb === 'add') object.elements[key] = value;
      else delete object.elements[key];
    } else if (verb === 'add') object.rules.push(rest);
    else if (verb === 'flush') object.rules = [];
    else {
      const texts = siblings().flatMap(([, { rules, elements }]) => [...rules, ...Object.values(elements)]);
      ok(verb === 'delete' && !referencesOf(texts.join(' ')).includes(name), `in use: ${line}`);
      this.objects.delete(id);
    }
  }

  /**
   * Returns the packet after all hooks, with its `verdict`. The first `misses` random matches fail, and `chance` is the
   * probability of that. `remembered` has the elements that packets have added to sets.
   */
  send(given) {
    const packet = {
      state: 'new',
      direction: 'original',
      mark: 0,
      misses: 0,
      chance: 1,
      remembered: new Set(),
      ...given,
    };
    const isLocal = (address) => this.#localAddresses.includes(address);
    const family = packet.daddr.includes(':') ? 'ip6 ' : 'ip ';
    const bases = [...this.objects.values()].filter(
      ({ table, type }) => table.startsWith(family) && type.includes('hook'),
    );
    const pass = (hook) => {
      const chains = bases.filter(({ type }) => type.includes(hook));
      for (const { table, name } of chains.toSorted((a, b) => priorityOf(a) - priorityOf(b))) {
        const verdict = this.#runChain(table, name, packet);
        if (verdict === 'drop' || verdict === 'reject') return verdict;
      }
      return undefined;
    };
    packet.verdict =
      (isLocal(packet.saddr)
        ? (pass('output') ?? pass('postrouting'))
        : (pass('prerouting') ??
          (isLocal(packet.daddr) ? pass('input') : (pass('forward') ?? pass('postrouting'))))) ?? 'accept';
    return packet;
  }

  #runChain(table, name, packet) {
    for (const rule of this.objects.get(`${table} ${name}`).rules) {
      const verdict = this.#runRule(table, rule, packet);
      if (verdict !== undefined) return verdict === 'return' ? undefined : verdict;
    }
    return undefined;
  }

  #runRule(table, rule, packet) {
    if (rule === '') return undefined;
    let found;
    const starts = (pattern) => (found = pattern.exec(rule));
    const proceed = () => this.#runRule(table, rule.slice(found[0].length + 1), packet);
    const keyOf = (text) =>
      text
        .split(' . ')
        .map((each) => this.#read(each, packet))
        .join(' . ');
    const elementsOf = (name) => this.objects.get(`${table} ${name}`).elements;
    if (starts(lookUp)) {
      const value = elementsOf(found[3])[keyOf(found[1])];
      return (
        value &&
        this.#runRule(table, found[2] === 'vmap' ? value : `dnat to ${value.replace(' . ', ':')}`, packet)
      );
    }
    if (starts(comparison)) {
      const [key, value] = [keyOf(found[1]), found[3]];
      const values = value.startsWith('@')
        ? Object.keys(elementsOf(value.slice(1)))
        : value.replaceAll(/\{ | \}/g, '').split(/, ?/);
      const isMatch = values.some((each) => matches(key, each)) || packet.remembered.has(`${value} ${key}`);
      return isMatch === (found[2] === '!= ') ? undefined : proceed();
    }
    if (starts(/^(accept|drop|reject|return)/)) return found[1];
    if (starts(/^jump (\S+)/)) return this.#runChain(table, found[1], packet);
    if (starts(/^goto (\S+)/)) return this.#runChain(table, found[1], packet) ?? 'return';
    if (starts(/^numgen random mod (\d+) 0/)) {
      const isMiss = packet.misses-- > 0;
      packet.chance *= isMiss ? 1 - 1 / found[1] : 1 / found[1];
      return isMiss ? undefined : proceed();
    }
    if (starts(/^update (@\S+) \{ (.*?) \}/)) {
      packet.remembered.add(`${found[1]} ${keyOf(found[2])}`);
      return proceed();
    }
    if (starts(/^meta mark set meta mark (x?or) (\w+)/)) {
      packet.mark = found[1] === 'or' ? packet.mark | found[2] : packet.mark ^ found[2];
      return proceed();
    }
    if (starts(/^dnat to \[?(.*?)\]?:(\d+)$/)) [packet.daddr, packet.dport] = [found[1], Number(found[2])];
    else if (starts(/^masquerade/)) packet.isMasqueraded = true;
    else throw new Error(`unknown statement: ${rule}`);
    return 'accept';
  }

  #read(text, packet) {
    const [first, second = first, , mask] = text.split(' ');
    if (first === 'fib') return this.#localAddresses.includes(packet[second]) ? 'local' : 'unicast';
    if (['tcp', 'udp', 'sctp'].includes(first) && packet.l4proto !== first) return 'absent';
    if (second === 'flags') return packet.state === 'new' ? 2 : 0;
    return second === 'mark' ? packet.mark & mask : (packet[second] ?? 'absent');
  }
}

function referencesOf(text: string): string[] {
  return [...text.matchAll(/(?:jump |goto |@(?!th,))(\S+)/g)].map(([, name]) => name);
}

function priorityOf({ type }): number {
  return Number(/priority (-?\d+)/.exec(type)[1]);
}
