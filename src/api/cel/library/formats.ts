import {
  dns1035LabelProblems,
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelValueProblems,
  qualifiedNameProblems,
} from '../../validation/names.ts';
import { hasStringFormat } from '../../formats/string-formats.ts';
import { parseUrl } from '../../formats/url.ts';
import { exactly, scaled, regexFactor, times, traversalFactor } from '../cost.ts';
import type { Cost } from '../cost.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { listOf, opaque, optionalOf, string } from '../types.ts';
import type { TypeOf } from '../types.ts';
import { Foreign, Optional, PlainList, sizeOf } from '../values.ts';

type Check = (text: string) => readonly string[];

class Format extends Foreign {
  readonly typeName = 'kubernetes.NamedFormat';
  readonly name: string;
  readonly problems: Check;
  constructor(name: string, problems: Check) {
    super();
    this.name = name;
    this.problems = problems;
  }
  equals(other: Foreign): boolean {
    return other instanceof Format && other.name === this.name;
  }
}

const formatType: TypeOf<Format> = opaque('kubernetes.NamedFormat');

/** Adapts a check to a name prefix, which may end in a dash. */
const asPrefix =
  (check: Check): Check =>
  (text) =>
    check(text.length > 1 && text.endsWith('-') ? `${text.slice(0, -1)}a` : text);

const ofString =
  (format: string, problem: string): Check =>
  (text) =>
    hasStringFormat(format, text) === true ? [] : [problem];

const checks: Readonly<Record<string, Check>> = {
  dns1123Label: dnsLabelProblems,
  dns1123Subdomain: dnsSubdomainProblems,
  dns1035Label: dns1035LabelProblems,
  qualifiedName: qualifiedNameProblems,
  dns1123LabelPrefix: asPrefix(dnsLabelProblems),
  dns1123SubdomainPrefix: asPrefix(dnsSubdomainProblems),
  dns1035LabelPrefix: asPrefix(dns1035LabelProblems),
  labelValue: labelValueProblems,
  uri(text) {
    const url = parseUrl(text);
    return url.ok ? [] : [`parse ${JSON.stringify(text)}: ${url.error}`];
  },
  uuid: ofString('uuid', 'does not match the UUID format'),
  byte: ofString('byte', 'invalid base64'),
  date: ofString('date', 'invalid date'),
  datetime: ofString('datetime', 'invalid datetime'),
};

const formats = new Map(Object.entries(checks).map(([name, check]) => [name, new Format(name, check)]));

/** The assumed length of a format's pattern for the actual cost, and for the estimate. */
const patternLength = 60;
const patternLengthMax = 128;

const validateCost: Cost = {
  actual: ([, text]) => Math.ceil(sizeOf(text!) * traversalFactor) * Math.ceil(patternLength * regexFactor),
  estimate: ([, text]) => ({
    cost: times(scaled(text!.size, traversalFactor), scaled(exactly(patternLengthMax), regexFactor)),
  }),
};

/**
 * The named formats of Kubernetes. `format.dns1123Label().validate(name)` returns none if the name is valid.
 */
export const formatLibrary: Library = {
  'format.named': [global([string], optionalOf(formatType), (name) => new Optional(formats.get(name)))],
  validate: [
    member(
      [formatType, string],
      optionalOf(listOf(string)),
      ({ problems }, text) => {
        const found = problems(text);
        return new Optional(found.length === 0 ? undefined : new PlainList(found));
      },
      validateCost,
    ),
  ],
  ...Object.fromEntries(
    Array.from(formats, ([name, format]) => [`format.${name}`, [global([], formatType, () => format)]]),
  ),
};
