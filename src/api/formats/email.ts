const atom = String.raw`[^\0- \x7f()<>[\]:;@\\,."]+`;
const quoted = String.raw`"(?:[^"\\]|\\.)+"`;
const dotted = String.raw`${atom}(?:\.${atom})*`;
const address = String.raw`(?:${dotted}|${quoted})@(?:${dotted}|\[[\d.:a-fA-F]+\])`;
const name = String.raw`(?:[^()<>[\]:;@\\,"]|${quoted})*`;
const mailbox = new RegExp(String.raw`^(?:[ \t]*${address}(?:[ \t]*\([^()]*\))?|${name}<${address}>)[ \t]*$`);

/** A longer text would overflow the stack of the pattern. */
const lengthMax = 64 * 1024;

/** Whether `text` is a mailbox of RFC 5322: `ann@example.com`, or `Ann <ann@example.com>`. */
export function isEmail(text: string): boolean {
  return text.length <= lengthMax && mailbox.test(text);
}
