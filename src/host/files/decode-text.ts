/** Decodes UTF-8, or UTF-16 with a byte order mark as PowerShell writes it, and normalizes line ends. */
export function decodeText(bytes: Buffer): string {
  const start = bytes.toString('hex', 0, 2);
  const encoding = start === 'fffe' ? 'utf-16le' : start === 'feff' ? 'utf-16be' : 'utf-8';
  return new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n');
}
