import { createHash } from 'node:crypto';

const charactersMax = 80;

/**
 * Converts a user's text to a part of a file name that is safe in a shell and in a URL. If the text has to
 * change, a hash of it is appended, so that different texts give different names.
 */
export function fileNameOf(text: string): string {
  if (text.length <= charactersMax && /^\w[\w.+-]*$/.test(text)) return text;
  const words = text.match(/\w+(\.\w+)*/g) ?? [];
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 8);
  return `${words.join('-').slice(0, charactersMax) || 'unnamed'}-${hash}`;
}
