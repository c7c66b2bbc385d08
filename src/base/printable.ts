/** Keeps untrusted text from controlling a terminal, a CI runner or a Markdown page. */

const controls = /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
/** The first character of a log command of GitHub Actions, Azure Pipelines or TeamCity. */
const commands = /:(?=:)(?<=^\s*:)|#(?=#\w*\[)/gm;

function escape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Keeps line breaks. It uses the escapes of JSON, so a JSON text keeps its value. */
export function printableLines(text: string): string {
  return text.replaceAll(controls, escape).replaceAll(commands, escape);
}

export function printable(text: string): string {
  return printableLines(text.replaceAll('\n', '\\n'));
}

/** Returns one line without markup, for a paragraph, a list item or a table cell. */
export function markdownText(text: string): string {
  return printable(text).replaceAll(/[\\`*_[\]<>|~&#@$]|:(?=\/\/)|(?<=www)\./gi, '\\$&');
}
