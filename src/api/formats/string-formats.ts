import { base64Problem } from './base64.ts';
import { isEmail } from './email.ts';
import { ipOf, isIpV6, parseCidr } from './ip.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { utf8Length } from '../meta/object-meta.ts';
import { parseSchemaDuration } from './schema-duration.ts';
import { parseUrl } from './url.ts';

const uuid = (version: string, variant = '[0-9a-f]'): RegExp =>
  new RegExp(`^[0-9a-f]{8}-?[0-9a-f]{4}-?${version}[0-9a-f]{3}-?${variant}[0-9a-f]{3}-?[0-9a-f]{12}$`, 'i');

const patterns: Readonly<Record<string, RegExp>> = {
  bsonobjectid: /^[0-9a-fA-F]{24}$/,
  mac: /^[\da-f]{2}([:-])[\da-f]{2}(?:\1[\da-f]{2}){4}(?:(?:\1[\da-f]{2}){2}|(?:\1[\da-f]{2}){14})?$|^[\da-f]{4}(?:(?:\.[\da-f]{4}){2,3}|(?:\.[\da-f]{4}){9})$/i,
  uuid: uuid('[0-9a-f]'),
  uuid3: uuid('3'),
  uuid4: uuid('4', '[89ab]'),
  uuid5: uuid('5', '[89ab]'),
  ssn: /^\d{3}[- ]\d{2}[- ]\d{4}$/,
  hexcolor: /^#?(?:[0-9a-fA-F]{3}|[0-9a-fA-F]{6})$/,
  rgbcolor:
    /^rgb\(\s*(?:0|[1-9]\d?|1\d\d?|2[0-4]\d|25[0-5])(?:\s*,\s*(?:0|[1-9]\d?|1\d\d?|2[0-4]\d|25[0-5])){2}\s*\)$/,
};

const checks: Readonly<Record<string, (text: string) => boolean>> = {
  ...Object.fromEntries(
    Object.entries(patterns).map(([name, pattern]) => [name, (text: string) => pattern.test(text)]),
  ),
  uri: (text) => parseUrl(text).ok,
  hostname: isHostname,
  email: isEmail,
  creditcard: isCreditCard,
  ipv4: (text) => text.includes('.') && ipOf(text) !== undefined,
  ipv6: isIpV6,
  cidr: (text) => parseCidr(text) !== undefined,
  isbn: (text) => isIsbn(text, 10) || isIsbn(text, 13),
  isbn10: (text) => isIsbn(text, 10),
  isbn13: (text) => isIsbn(text, 13),
  byte: (text) => text !== '' && base64Problem(text) === -1,
  duration: (text) => parseSchemaDuration(text) !== undefined,
  password: () => true,
  date: isDate,
  datetime: (text) => timeOfDay.test(text.slice(10)) && isDate(text.slice(0, 10)),
  'k8s-short-name': (text) => dnsLabelProblems(text).length === 0,
  'k8s-long-name': (text) => dnsSubdomainProblems(text).length === 0,
};

/** Reports whether `text` is valid for a schema `format`. Returns undefined if the format is unknown. */
export function hasStringFormat(format: string, text: string): boolean | undefined {
  const name = Object.hasOwn(checks, format) ? format : format.replaceAll('-', '');
  return Object.hasOwn(checks, name) ? checks[name]!(text) : undefined;
}

/**
 * More lenient than RFC 3339: any character may precede the fraction, and the zone offset is not
 * range-checked.
 */
const timeOfDay = /^T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:.\d+)?(?:Z|[+-]\d\d:\d\d)$/i;

const loneLabel = /^[\d\p{L}\p{S}]-?[\d\p{L}\p{S}]*$/u;
const innerLabel = /^(?!-)[-\d\p{L}\p{S}]+(?<!-)$/u;
const topLabel = /^\p{L}{2,}$/u;

/**
 * Differs from RFC 1034: a name without dots may have a hyphen only as its second character, and the last
 * label of a dotted name must be letters.
 */
function isHostname(text: string): boolean {
  if (text.length > 255 || utf8Length(text) > 255) return false;
  const labels = text.split('.');
  if (labels.some((label) => utf8Length(label) > 63)) return false;
  if (labels.length === 1) return loneLabel.test(text);
  return topLabel.test(labels.at(-1)!) && labels.slice(0, -1).every((label) => innerLabel.test(label));
}

const cardNumber =
  /^(?:4\d{12}(?:\d{3})?|5[1-5]\d{14}|6(?:011|5\d\d)\d{12}|3[47]\d{13}|3(?:0[0-5]|[68]\d)\d{11}|(?:2131|1800|35\d{3})\d{11})$/;

/** Ignores all characters but digits, and verifies the Luhn checksum. */
function isCreditCard(text: string): boolean {
  const digits = text.replaceAll(/\D+/g, '');
  if (!cardNumber.test(digits)) return false;
  const terms = [...digits].toReversed().map((digit, index) => Number(digit) * (1 + (index % 2)));
  return terms.reduce((sum, term) => sum + (term > 9 ? term - 9 : term), 0) % 10 === 0;
}

/** Checks the round trip, because `Date.parse` accepts February 31 as a day in March. */
function isDate(text: string): boolean {
  const time = Date.parse(`${text}T00:00:00Z`);
  return (
    /^\d{4}-\d\d-\d\d$/.test(text) && !Number.isNaN(time) && new Date(time).toISOString().startsWith(text)
  );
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
