const atom = String.raw`[^\0- \x7f()<>[\]:;@\\,."]+`;
const quoted = String.raw`"(?:[^"\\]|\\.)+"`;
const dotted = String.raw`${atom}(?:\.${atom})*`;
const address = String.raw`(?:${dotted}|${quoted})@(?:${dotted}|\[[\d.:a-fA-F]+\])`;
const name = String.raw`(?:[^()<>[\]:;@\\,"]|${quoted})*`;
const mailbox = new RegExp(String.raw`^(?:[ \t]*${address}(?:[ \t]*\([^()]*\))?|${name}<${address}>)[ \t]*$`);

/** Longer input would overflow the stack of the regular expression engine. */
const lengthMax = 64 * 1024;

/** Reports whether `text` is an RFC 5322 mailbox, such as `ann@example.com` or `Ann <ann@example.com>`. */
export function isEmail(text: string): boolean {
  return text.length <= lengthMax && mailbox.test(text);
}
