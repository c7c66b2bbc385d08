/** The variables of a Flux Kustomization (https://fluxcd.io/flux/components/kustomize/kustomizations/). */

import { RE2JS } from 're2js';

/** Nested replacements multiply the length of a value. */
const replacedLengthMax = 1024 ** 2;

/** An escaped dollar sign, or an expression that may contain others. */
const expression = /\$\$|\$\{((?:\$\{[^{}]*\}|[^}])*)\}/g;

/** `valueOf` returns an empty text for a variable that is not set. */
export function substitute(text: string, valueOf: (name: string, hasDefault: boolean) => string): string {
  return text.replaceAll(expression, (whole, body: string | undefined) => {
    if (body === undefined) return '$';
    const [, name = '', operator = '', rest = ''] = /^(\w*)(:?=|:[-?+]|:|\^\^?|,,?|\/\/?|##?|%%?)?(.*)/s.exec(
      body,
    )!;
    if (name === '' && operator === '#') return String(valueOf(rest, false).length);
    if (/[=?+-]/.test(operator)) return valueOf(name, true) || substitute(rest, valueOf);
    const result =
      name === '' ? undefined : transform(valueOf(name, false), operator, substitute(rest, valueOf));
    if (result === undefined)
      throw new Error(`the expression ${whole} is not supported; if it belongs to a script, write $${whole}`);
    return result;
  });
}

function transform(value: string, operator: string, argument: string): string | undefined {
  const isDoubled = operator.length === 2;
  switch (operator[0]) {
    case '^':
    case ',':
      return value.replace(isDoubled ? /.*/ : /./, (part) =>
        operator[0] === '^' ? part.toUpperCase() : part.toLowerCase(),
      );
    case ':': {
      // Flux returns the whole value if the position or the length is not a number.
      const [, start = 0, length = value.length] = /^(\d+)(?::(\d+))?$/.exec(argument) ?? [];
      return value.slice(Number(start)).slice(0, Number(length));
    }
    case '/': {
      const [from = '', ...to] = argument.split('/');
      if (isDoubled && value.split(from).length * argument.length > replacedLengthMax)
        throw new Error(`a replacement in a variable exceeds ${replacedLengthMax} characters`);
      return /^[#%]|\\/.test(from)
        ? undefined
        : value[isDoubled ? 'replaceAll' : 'replace'](from, () => to.join('/'));
    }
    case '#':
    case '%': {
      const pattern = argument
        .split(/\*+/)
        .map((part) => RE2JS.quote(part))
        .join(isDoubled ? '.*' : '.*?');
      const whole = operator[0] === '#' ? `${pattern}(.*)` : `(.*${isDoubled ? '?' : ''})${pattern}`;
      // Unlike a RegExp, RE2 does not take exponential time for many wildcards.
      const matcher = RE2JS.compile(whole, RE2JS.DOTALL).matcher(value);
      return matcher.matches() ? (matcher.group(1) ?? '') : value;
    }
    default:
      return argument === '' ? value : undefined;
  }
}

/** Returns a value that is probably valid where a variable of this name is used. */
export function placeholderFor(name: string): string {
  if (/CIDR/i.test(name)) return '192.0.2.0/24';
  if (/(?:^|_)(?:V?IP|ADDR|ADDRESS)(?:_|$)/i.test(name)) return '192.0.2.1';
  if (/^TZ$|TIME_?ZONE/i.test(name)) return 'Etc/UTC';
  return `${name.toLowerCase().replaceAll('_', '-')}${/DOMAIN|HOST/i.test(name) ? '.example.com' : ''}`;
}
