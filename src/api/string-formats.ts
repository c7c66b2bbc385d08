import { base64Problem } from './base64.ts';
import { isIpV4, isIpV6 } from './ip.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from './names.ts';
import { parseSchemaDuration } from './schema-duration.ts';
import { parseTime } from './time.ts';
import { parseUrl } from './url.ts';

const uuid = (version: string, variant = '[0-9a-f]'): RegExp =>
  new RegExp(`^[0-9a-f]{8}-?[0-9a-f]{4}-?${version}[0-9a-f]{3}-?${variant}[0-9a-f]{3}-?[0-9a-f]{12}$`, 'i');

const patterns: Readonly<Record<string, RegExp>> = {
  bsonobjectid: /^[0-9a-fA-F]{24}$/,
  hostname:
    /^(?=.{1,255}$)[a-zA-Z0-9\u{a1}-\u{ffff}](?:[-a-zA-Z0-9\u{a1}-\u{ffff}]{0,61}[a-zA-Z0-9\u{a1}-\u{ffff}])?(?:\.[a-zA-Z0-9\u{a1}-\u{ffff}](?:[-a-zA-Z0-9\u{a1}-\u{ffff}]{0,61}[a-zA-Z0-9\u{a1}-\u{ffff}])?)*$/u,
  email: /^[^\s@<>()[\],;:"]+@[^\s@<>()[\],;:"]+$/,
  mac: /^[0-9a-fA-F]{2}(?:([:-])[0-9a-fA-F]{2}(?:\1[0-9a-fA-F]{2}){4}(?:(?:\1[0-9a-fA-F]{2}){2}|(?:\1[0-9a-fA-F]{2}){14})?)$|^[0-9a-fA-F]{4}(?:\.[0-9a-fA-F]{4}){2,3}$/,
  uuid: uuid('[0-9a-f]'),
  uuid3: uuid('3'),
  uuid4: uuid('4', '[89ab]'),
  uuid5: uuid('5', '[89ab]'),
  creditcard:
    /^(?:4\d{12}(?:\d{3})?|5[1-5]\d{14}|6(?:011|5\d\d)\d{12}|3[47]\d{13}|3(?:0[0-5]|[68]\d)\d{11}|(?:2131|1800|35\d{3})\d{11})$/,
  ssn: /^\d{3}[- ]?\d{2}[- ]?\d{4}$/,
  hexcolor: /^#?(?:[0-9a-fA-F]{3}|[0-9a-fA-F]{6})$/,
  rgbcolor:
    /^rgb\(\s*(?:0|[1-9]\d?|1\d\d?|2[0-4]\d|25[0-5])(?:\s*,\s*(?:0|[1-9]\d?|1\d\d?|2[0-4]\d|25[0-5])){2}\s*\)$/,
};

const checks: Readonly<Record<string, (text: string) => boolean>> = {
  ...Object.fromEntries(
    Object.entries(patterns).map(([name, pattern]) => [name, (text: string) => pattern.test(text)]),
  ),
  uri: (text) => parseUrl(text).ok,
  ipv4: isIpV4,
  ipv6: isIpV6,
  cidr: isCidr,
  isbn: (text) => isIsbn(text, 10) || isIsbn(text, 13),
  isbn10: (text) => isIsbn(text, 10),
  isbn13: (text) => isIsbn(text, 13),
  byte: (text) => text !== '' && base64Problem(text) === -1,
  duration: (text) => parseSchemaDuration(text) !== undefined,
  password: () => true,
  date: (text) => /^\d{4}-\d\d-\d\d$/.test(text) && isDate(text),
  datetime: (text) => parseTime(text) !== undefined && isDate(text.slice(0, 10)),
  'k8s-short-name': (text) => dnsLabelProblems(text).length === 0,
  'k8s-long-name': (text) => dnsSubdomainProblems(text).length === 0,
};

/** Whether `text` is of a format that `format:` of a schema may name. Undefined: no such format is known. */
export function hasStringFormat(format: string, text: string): boolean | undefined {
  const name = Object.hasOwn(checks, format) ? format : format.replaceAll('-', '');
  return Object.hasOwn(checks, name) ? checks[name]!(text) : undefined;
}

function isCidr(text: string): boolean {
  const [, address = '', bits = ''] = /^(.*)\/(0|[1-9]\d{0,2})$/.exec(text) ?? [];
  return isIpV4(address) ? Number(bits) <= 32 : isIpV6(address) && Number(bits) <= 128;
}

/** Date.parse lets the 31st of February pass as a day of March. */
function isDate(text: string): boolean {
  const time = Date.parse(`${text}T00:00:00Z`);
  return !Number.isNaN(time) && new Date(time).toISOString().startsWith(text);
}

function isIsbn(text: string, length: 10 | 13): boolean {
  const digits = text.replaceAll(/[\s-]/g, '');
  if (!(length === 10 ? /^\d{9}[\dX]$/ : /^\d{13}$/).test(digits)) return false;
  let sum = 0;
  for (const [index, digit] of [...digits].entries()) {
    const value = digit === 'X' ? 10 : Number(digit);
    sum += length === 10 ? (index + 1) * value : (index % 2 === 0 ? 1 : 3) * value;
  }
  return sum % (length === 10 ? 11 : 10) === 0;
}
