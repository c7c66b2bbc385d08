import { fieldCondition, type ForwardChain, type Packet, type Rule } from './forward-rules.ts';

const fields: Readonly<Record<string, keyof Packet>> = {
  '-i': 'iifname',
  '-o': 'oifname',
  '-s': 'saddr',
  '-d': 'daddr',
};
const verdicts: Readonly<Record<string, Rule['verdict']>> = {
  ACCEPT: 'accept',
  DROP: 'drop',
  REJECT: 'drop',
  RETURN: 'return',
};

/** Reads the FORWARD chain from the output of `iptables-legacy -S`. */
export function readIptablesRules(text: string): ForwardChain {
  const chains = new Map<string, Rule[]>();
  for (const line of text.split('\n')) {
    const [command, chain = '', ...words] = line
      .replace(/ -m comment --comment ("(\\.|[^"])*"|\S+)/, '')
      .split(' ');
    const rule = command === '-A' ? ruleOf(words) : undefined;
    if (rule === undefined) continue;
    if (!chains.has(chain)) chains.set(chain, []);
    chains.get(chain)!.push(rule);
  }
  return {
    table: undefined,
    name: 'FORWARD',
    policy: /^-P FORWARD DROP$/m.test(text) ? 'drop' : 'accept',
    chains,
  };
}

function ruleOf(words: readonly string[]): Rule | undefined {
  const conditions: Rule['conditions'][number][] = [];
  for (let i = 0; i < words.length; i += 2) {
    const isNegated = words[i] === '!';
    if (isNegated) i++;
    const [option = '', value = ''] = words.slice(i, i + 2);
    if (option === '-j' || option === '-g')
      return { conditions, verdict: verdicts[value] ?? { chain: value, returns: option === '-j' } };
    const field = fields[option];
    if (field === undefined) return undefined;
    conditions.push(fieldCondition(field, [value], isNegated));
  }
  return undefined;
}
