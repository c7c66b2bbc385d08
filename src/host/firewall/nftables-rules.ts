import { listOf, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import {
  fieldCondition,
  unknownCondition,
  type BaseChain,
  type Condition,
  type Packet,
  type Rule,
} from './filter-rules.ts';

/** The elements of a table's named sets and maps, by `@NAME`. */
type Sets = ReadonlyMap<unknown, readonly unknown[]>;

/** The fields by the last word of their expression, as in `meta l4proto`, `ct state` or `tcp dport`. */
const fields: Readonly<Record<string, keyof Packet>> = {
  iif: 'iifname',
  iifname: 'iifname',
  oif: 'oifname',
  oifname: 'oifname',
  nfproto: 'family',
  l4proto: 'protocol',
  protocol: 'protocol',
  nexthdr: 'protocol',
  saddr: 'saddr',
  daddr: 'daddr',
  sport: 'sport',
  dport: 'dport',
  state: 'state',
  // A new connection that is not translated has no status, so `new` matches none.
  status: 'state',
};

/** Reads the input and forward chains from the output of `nft --json list table`. */
export function readNftablesRules(json: string): readonly BaseChain[] {
  const items = listOf(mapOf(JSON.parse(json))['nftables']).map(mapOf);
  const named = items.map((item) => mapOf(item['set'] ?? item['map']));
  const sets: Sets = new Map(named.map(({ name, elem }) => [`@${textOf(name)}`, listOf(elem)]));
  const chains = new Map<string, Rule[]>();
  for (const item of items) {
    const { chain, expr } = mapOf(item['rule']);
    chains.getOrInsert(textOf(chain), []);
    for (const rule of rulesOf(listOf(expr), sets)) chains.get(textOf(chain))!.push(rule);
  }
  return items.flatMap((item): BaseChain[] => {
    const { family, table, name, hook, policy } = mapOf(item['chain']);
    if (hook !== 'input' && hook !== 'forward') return [];
    const place = { table: { family: textOf(family), name: textOf(table) }, name: textOf(name) };
    return [{ ...place, hook, policy: policy === 'drop' ? 'drop' : 'accept', chains }];
  });
}

/** Returns one rule for each element of a verdict map, and none for statements without a verdict. */
function rulesOf(
  statements: readonly unknown[],
  sets: Sets,
  earlier: readonly Condition[] = [],
): readonly Rule[] {
  const conditions = [...earlier];
  for (const statement of statements) {
    const [kind = '', value] = Object.entries(mapOf(statement))[0] ?? [];
    const { target, name, key, data, inv } = mapOf(value);
    if (kind === 'accept' || kind === 'drop' || kind === 'return') return [{ conditions, verdict: kind }];
    if (kind === 'reject' || (kind === 'xt' && name === 'REJECT')) return [{ conditions, verdict: 'drop' }];
    if (kind === 'jump' || kind === 'goto')
      return [{ conditions, verdict: { chain: textOf(target), returns: kind === 'jump' } }];
    if (kind === 'vmap') {
      return elementsOf(data, sets)
        .map(listOf)
        .flatMap(([right, verdict]) =>
          rulesOf([{ match: { op: '==', left: key, right } }, verdict], sets, conditions),
        );
    }
    if (kind === 'match') conditions.push(headerCondition(mapOf(value)), valueCondition(mapOf(value), sets));
    // One packet is within every rate limit.
    else if (kind === 'limit') conditions.push(() => inv !== true);
    else if (kind !== 'counter' && kind !== 'log' && name !== 'comment') conditions.push(unknownCondition);
  }
  return [];
}

/** An expression such as `icmp type` or `ip6 saddr` matches only packets that have its header. */
function headerCondition({ left }: JsonMap): Condition {
  const header = textOf(mapOf(mapOf(left)['payload'])['protocol']);
  if (header === 'ip' || header === 'ip6')
    return fieldCondition('family', [header === 'ip' ? 'ipv4' : 'ipv6']);
  return ['', 'th', 'ether'].includes(header) ? () => true : fieldCondition('protocol', [header]);
}

function valueCondition({ op, left, right }: JsonMap, sets: Sets): Condition {
  const field = fieldOf(mapOf(left));
  if (field === undefined || !['==', '!=', 'in'].includes(textOf(op))) return unknownCondition;
  return fieldCondition(field, elementsOf(right, sets).map(formatElement), op === '!=');
}

function fieldOf({ meta, ct, payload, fib }: JsonMap): keyof Packet | undefined {
  const { result, flags } = mapOf(fib);
  if (result === 'type' && String(flags).startsWith('daddr')) return 'daddrType';
  const { key, field = key, protocol } = mapOf(meta ?? ct ?? payload);
  // These belong to the Ethernet header.
  return key === 'protocol' || protocol === 'ether' ? undefined : fields[textOf(field)];
}

function elementsOf(value: unknown, sets: Sets): readonly unknown[] {
  return sets.get(value) ?? [mapOf(value)['set'] ?? value].flat();
}

function formatElement(element: unknown): string {
  const { prefix, range, elem } = mapOf(element);
  if (elem !== undefined) return formatElement(mapOf(elem)['val']);
  if (range !== undefined) return listOf(range).join('-');
  const { addr, len } = mapOf(prefix);
  return prefix === undefined ? String(element) : `${textOf(addr)}/${Number(len)}`;
}
