/**
 * The allow lists of redaction. A text is split into words at white space and quotes, and a word stays only if a list
 * allows it, whatever the name of its variable is.
 */

/**
 * - `setting`: the value of a variable, a header or a ConfigMap's key, which the simulator only searches for addresses.
 * - `command`: the same, but the names of programs stay too.
 * - `value`: a value that a chart, a controller or a schema reads, so that the input's public words stay too.
 * - `name`: the same in a field that holds a name or one of a few choices, so that any word of that form stays too.
 */
export type WordRule = 'setting' | 'command' | 'value' | 'name';

const segment = String.raw`(?:[a-z]{1,12}|v\d)`;
const path = String.raw`(?:/+\.?${segment}(?:[._-]${segment}){0,3})*(?:(?<=[a-z])[/-]\d{1,2})?/?`;
const host = String.raw`[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?`;
const key = String.raw`[A-Za-z]{1,24}\d{0,2}(?:[._-]+(?:[A-Za-z]{1,24}\d{0,2}|\d{1,2})|\[\d+\])*`;

const plainWord = new RegExp(
  `^(?:${[
    String.raw`[^\p{L}\p{N}]{1,4}`,
    String.raw`-?\d{1,5}(?:\.\d{1,3})?(?:ms|[smhd%]|[kKMGT]i?[Bb]?)?|(?:\d{1,2}[hms]){2,3}|-Xm[sx]\d{1,5}[mgMG]`,
    String.raw`\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)`,
    String.raw`\d{1,3}(?:\.\d{1,3}){3}(?::\d{1,5}|/\d{1,2})?|:\d{1,5}`,
    '[Tt]rue|[Ff]alse|yes|no|on|off|null|localhost',
    // The placeholders of an earlier pass, and references to variables.
    String.raw`redacted-\d+|(?:\$\{?(?:[A-Z_]+|[a-z_-]{1,16})\}?|\$\([A-Za-z_]\w*\))(?::\d{1,5})?|\$[?@#\d]`,
    String.raw`${host}:\d{2,5}|${host}\.svc(?:\.${host})?|[a-z-]+-\d{1,2}\.[a-z.-]+`,
    String.raw`(?:[12]?>>?|<)?\.{0,2}(?=/)${path}|[12]?>&[12]`,
    String.raw`-[a-zA-Z]|-[eilux]+c?|--${key}`,
  ].join('|')})$`,
  'u',
);
/** The words from which the simulator derives how long a command runs, and what it waits for. */
const shellWords = new Set(
  `sh bash ash dash zsh sleep infinity inf exit exec if then else elif fi while until for in do done case esac break
  function test tail echo printf date set nc curl wget nslookup cat ls touch rm mkdir tee grep`.split(/\s+/),
);
const plainPath = new RegExp(`^${path}$`);
const url =
  /^([a-z][\w+.:-]{0,40}:\/\/(?:redacted-\d+@|\$\S*@)?(?:[\w.-]|\$[({]\w+[)}])+(?::\d+)?)([/?#].*)?$/;
const assignment = new RegExp(`^(-{0,2}${key})(=(?!=|$)|:$|:(?![\\d/]))(.*)$`);
const hostList = new RegExp(`^${host}(?::\\d+)?$`);
const program = new RegExp(`^${segment}(?:[._-]${segment}){0,3}$`);
const shortWord = 'No|On|Do|To|Or|If|In|Is|Up|By|As|At|Of';
/** A part of a name between punctuation, such as `large`, `k8s`, `ReadWriteOnce`, `HTTP` or `100Mi`. */
const namePart = new RegExp(
  `^(?:${[
    String.raw`(?:[A-Z]{0,4}[a-z]{2,20}|${shortWord})(?:[A-Z][a-z]{2,20}|${shortWord}){0,5}(?:[A-Z]{2,4}|\d{0,3})`,
    String.raw`[A-Z]{1,10}|[a-z\d]{0,4}|\d{1,10}[A-Za-z]{0,2}|IPv[46]|v\d(?:alpha|beta)\d`,
  ].join('|')})$`,
);
export const namePartsMax = 12;
/** A version, a field of a cron schedule, or a path. */
const plainValue = /^(?:v?\d{1,4}(?:\.\d{1,4}){1,3}|(?:\*|\d\d?)(?:[/,-]\d\d?)*|\/[^=]*)$/;
/** The name of a field that holds one of a few choices, or names something else. */
export const choiceName = new RegExp(
  `(?:${String.raw`type mode polic(?:y|ie) strategy action protocol operator effect direction group scheme method
  class(?:e)? phase status state reason version tag repository registry zone schedule resource verb
  existing[a-z]+`.replaceAll(/\s+/g, '|')})s?$`,
  'i',
);

export const addressName = /(?:host(?:name)?|addr(?:ess)?|server|endpoint|service|port)s?$/i;
/** The text before a word that is a host. */
const beforeHost = /(?:\b(?:nc|curl|wget|nslookup)(?: -\S+(?: \d+)?)*| -h) $/;
/** The text before a word that is a program. */
const beforeStatement = /(?:^|[\n;&|(]|\b(?:do|then|else|until|while|exec|[a-z]{0,3}sh -[a-z]*c))\s*$/;
/**
 * A statement that prints words to the container's log. A single word, or one that goes to a file or to another program,
 * can be a password.
 */
const message =
  /(?<=(?:^|[\n;]|&&|\|\||\b(?:do|then|else))\s*)echo (["']?)(?:[A-Z]?[a-z]{1,12}(?:,? [a-z]{1,12})+|[a-z]{3,12}(?:ing|ed)|ready|ok)[.!]{0,3}\1(?: >&2)?(?= *(?:$|[\n;]|&&|\|\|))/g;
const credentialWord = /pass|pw|secret|token|key|login|auth|credential/i;
/** The syntax that can send the output of a message elsewhere. */
const capture = /\$\(|`|(?:[})]|\b(?:done|fi|esac|exec))\s*\d?[|>](?!\|)/;
const contextLengthMax = 80;
/** A longer word is data. The limit also bounds the recursion into assignments. */
const wordLengthMax = 1000;

export interface WordOptions {
  readonly rule: WordRule;
  /** The name of the variable or key that has the text, or the arguments before it. */
  readonly before: string;
  readonly isPublic: (word: string) => boolean;
  /** Returns what stays of a word that no list allows. */
  readonly replace: (word: string) => string;
}

/** Reports whether a word has the form of a name. A weak password has it too. */
export function isName(word: string): boolean {
  const parts = word.split(/[^\p{L}\p{N}]/u);
  return !/\w[@?]/.test(word) && parts.length <= namePartsMax && parts.every((part) => namePart.test(part));
}

/** Reports whether a word is a number, a duration, an address, a path or a flag. */
export function isPlainWord(word: string): boolean {
  return plainWord.test(word);
}

/** Replaces each word of `text` that the rule does not allow. */
export function keepPlainWords(text: string, { rule, before, isPublic, replace }: WordOptions): string {
  const isPlain = (word: string, context: string): boolean => {
    if (word === '' || plainWord.test(word)) return true;
    const field = context.replace(/[\s"'=:]+$/, '');
    if (hostList.test(word) && (addressName.test(field) || beforeHost.test(context))) return true;
    if (rule === 'name') return isName(word);
    if (rule === 'value') {
      const isChoice = choiceName.test(field) && /[=:]["' ]*$/.test(context) && !/[=,]/.test(word);
      return isName(word) && (isChoice || plainValue.test(word) || isPublic(word));
    }
    if (rule !== 'command') return false;
    if (/^[\d.]+[smhd]?$/.test(word)) return context.endsWith('sleep ');
    return shellWords.has(word) || (beforeStatement.test(context) && program.test(word));
  };
  const keep = (word: string, context: string): string => {
    if (word.length > wordLengthMax) return replace(word);
    const [, origin, rest = ''] = url.exec(word) ?? [];
    if (origin !== undefined) return plainPath.test(rest) ? word : `${origin}/${replace(rest)}`;
    if (isPlain(word, context)) return word;
    // Helm's `--set` has lists in braces, several assignments in one word, and keys of any form.
    if (rule === 'value' && isName(word) && /[{},]/.test(word))
      return word.replaceAll(/[^{},]+/g, (item) => keep(item, context));
    const [, name, separator, value] =
      assignment.exec(word) ??
      (rule === 'value' && isName(word) ? /^([^=]+)(=)([^=].*)$/.exec(word) : null) ??
      [];
    if (name !== undefined) return `${name}${separator}${keep(value!, `${name}=`)}`;
    const items = word.split(',');
    return items.length > 1 &&
      items.every((item) => isPlain(item, context) || url.test(item) || assignment.test(item))
      ? items.map((item) => keep(item, context)).join(',')
      : replace(word);
  };
  const messages =
    rule === 'command' && !capture.test(text)
      ? [...text.matchAll(message)].filter(([statement]) => !credentialWord.test(statement))
      : [];
  return text.replaceAll(/[^\s"'`;]+/g, (word, index: number) => {
    if (messages.some((one) => index >= one.index && index + word.length <= one.index + one[0].length))
      return word;
    const isKey = /^["']? ?[:=] /.test(text.slice(index + word.length, index + word.length + 4));
    if (isKey && assignment.test(`${word}:`)) return word;
    const earlier = text.slice(Math.max(0, index - contextLengthMax), index);
    return keep(word, (before + earlier).slice(-contextLengthMax));
  });
}
