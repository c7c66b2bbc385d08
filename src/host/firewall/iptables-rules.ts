import {
  fieldCondition,
  unknownCondition,
  type BaseChain,
  type Condition,
  type Packet,
  type Rule,
} from './filter-rules.ts';

const fields: Readonly<Record<string, keyof Packet>> = {
  '-i': 'iifname',
  '-o': 'oifname',
  '-s': 'saddr',
  '-d': 'daddr',
  '--src-range': 'saddr',
  '--dst-range': 'daddr',
  '--dst-type': 'daddrType',
  '-p': 'protocol',
  '--sport': 'sport',
  '--sports': 'sport',
  '--dport': 'dport',
  '--dports': 'dport',
  '--state': 'state',
  '--ctstate': 'state',
};
/** One packet is within every rate limit. */
const neutralOptions = new Set(['--limit', '--limit-burst']);
const knownModules = new Set([
  'addrtype',
  'conntrack',
  'iprange',
  'limit',
  'multiport',
  'state',
  'tcp',
  'udp',
]);
const verdicts: Readonly<Record<string, Rule['verdict']>> = {
  ACCEPT: 'accept',
  DROP: 'drop',
  REJECT: 'drop',
  RETURN: 'return',
};

/** Reads the INPUT and FORWARD chains from the output of `PROGRAM -S`. */
export function readIptablesRules(program: string, text: string): readonly BaseChain[] {
  const chains = new Map<string, Rule[]>();
  for (const line of text.split('\n')) {
    const [command, chain = '', ...words] = line
      .replace(/ -m comment --comment ("(\\.|[^"])*"|\S+)/, '')
      .split(' ');
    const rule = command === '-A' ? ruleOf(words.join(' ')) : undefined;
    if (rule === undefined) continue;
    chains.getOrInsert(chain, []).push(rule);
  }
  return (['input', 'forward'] as const).map((hook) => {
    const name = hook.toUpperCase();
    const policy = text.split('\n').includes(`-P ${name} DROP`) ? 'drop' : 'accept';
    return { table: program, name, hook, policy, chains };
  });
}

function ruleOf(text: string): Rule | undefined {
  const conditions: Condition[] = [];
  for (const [, negation, option = '', value = ''] of text.matchAll(/(?<!\S)(! )?(-\S+)(?: ([^-!]\S*))?/g)) {
    if (option === '-j' || option === '-g')
      return { conditions, verdict: verdicts[value] ?? { chain: value, returns: option === '-j' } };
    if (neutralOptions.has(option) || (option === '-m' && knownModules.has(value))) continue;
    const field = fields[option];
    const values = (option.includes('port') ? value.replaceAll(':', '-') : value).split(',');
    conditions.push(
      field === undefined ? unknownCondition : fieldCondition(field, values, negation !== undefined),
    );
  }
  return undefined;
}
