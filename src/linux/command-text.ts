import { assert } from '../base/assert.ts';
import type { Brand } from '../base/brand.ts';
import type { AbsolutePath, IpAddress, IpPrefix, MacAddress, Name, Protocol } from './command-values.ts';

/** Input for `ip`, `nft` or `conntrack` that consists only of source code literals and parsed values. */
export type CommandText = Brand<string, 'CommandText'>;

/** What may be inserted into a command. A plain `string` does not compile. */
export type CommandValue = CommandText | IpAddress | IpPrefix | MacAddress | Name | AbsolutePath | number;

/** Builds command text: cmd`route replace ${prefix} via ${address}`. */
export function cmd(literals: TemplateStringsArray, ...values: readonly CommandValue[]): CommandText {
  let text = literals[0]!;
  for (const [i, value] of values.entries()) text += singleLine(value) + literals[i + 1]!;
  return text as CommandText;
}

export function joinValues(values: readonly CommandValue[], separator: ', ' | ' . '): CommandText {
  return values.map(singleLine).join(separator) as CommandText;
}

/** Builds a script with one command per line. */
export function joinLines(lines: readonly CommandText[]): CommandText {
  return lines.map((line) => `${singleLine(line)}\n`).join('') as CommandText;
}

export function joinScripts(scripts: readonly CommandText[]): CommandText {
  return scripts.join('') as CommandText;
}

export const protocolKeywords: Readonly<Record<Protocol, CommandText>> = {
  TCP: cmd`tcp`,
  UDP: cmd`udp`,
  SCTP: cmd`sctp`,
};

/** An address as part of the name of a chain or set, where nftables allows no colon. */
export function addressInName(address: IpAddress): CommandText {
  return cmd`${address}`.replaceAll(':', '_') as CommandText;
}

/** A second defense, for a value that bypassed the types: a line break would start another command. */
export function singleLine(value: CommandValue): string {
  const text = String(value);
  assert(!/[\n\r]/.test(text), () => `line break in a network command: ${JSON.stringify(text)}`);
  return text;
}
