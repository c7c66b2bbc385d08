import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import { fieldCondition, type ForwardChain, type Rule } from './forward-rules.ts';

/** Statements that neither match nor decide. */
const neutralStatements = new Set(['counter', 'log']);

/** Reads the forward chains from the output of `nft --json list table`. This includes the tables of iptables-nft. */
export function readNftablesRules(json: string): readonly ForwardChain[] {
  const items = listOf(mapOf(JSON.parse(json))['nftables']).map(mapOf);
  const chains = new Map<string, Rule[]>();
  for (const item of items) {
    const { chain, expr } = mapOf(item['rule']);
    const rule = ruleOf(listOf(expr));
    if (rule === undefined) continue;
    if (!chains.has(textOf(chain))) chains.set(textOf(chain), []);
    chains.get(textOf(chain))!.push(rule);
  }
  return items
    .map((item) => mapOf(item['chain']))
    .filter(({ hook }) => hook === 'forward')
    .map(({ family, table, name, policy }) => ({
      table: { family: textOf(family), name: textOf(table) },
      name: textOf(name),
      policy: policy === 'drop' ? 'drop' : 'accept',
      chains,
    }));
}

function ruleOf(statements: readonly unknown[]): Rule | undefined {
  const conditions: Rule['conditions'][number][] = [];
  for (const statement of statements) {
    const [kind = '', value] = Object.entries(mapOf(statement))[0] ?? [];
    const { target, name } = mapOf(value);
    if (kind === 'accept' || kind === 'drop' || kind === 'return') return { conditions, verdict: kind };
    if (kind === 'reject' || (kind === 'xt' && name === 'REJECT')) return { conditions, verdict: 'drop' };
    if (kind === 'jump' || kind === 'goto')
      return { conditions, verdict: { chain: textOf(target), returns: kind === 'jump' } };
    if (neutralStatements.has(kind) || (kind === 'xt' && name === 'comment')) continue;
    const condition = kind === 'match' ? conditionOf(value) : undefined;
    if (condition === undefined) return undefined;
    conditions.push(condition);
  }
  return undefined;
}

function conditionOf(match: unknown): Rule['conditions'][number] | undefined {
  const { op, left, right } = mapOf(match);
  const { meta, payload } = mapOf(left);
  const key = textOf(mapOf(meta)['key']).replace(/^[io]if$/, '$&name');
  const { protocol, field: address } = mapOf(payload);
  const field = protocol === 'ip' ? textOf(address) : key;
  if (field !== 'iifname' && field !== 'oifname' && field !== 'saddr' && field !== 'daddr') return undefined;
  const { set = [right] } = mapOf(right);
  const values = listOf(set).map((value) => {
    const { addr, len } = mapOf(mapOf(value)['prefix']);
    return addr === undefined ? textOf(value) : `${textOf(addr)}/${Number(len)}`;
  });
  // The elements of a named set are not listed.
  return values.some((value) => value.startsWith('@'))
    ? undefined
    : fieldCondition(field, values, op === '!=');
}
