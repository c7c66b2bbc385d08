/** Formats a time or a duration as `12.345 s`. Without `decimals`, it has up to three and no trailing zeros. */
export function secondsText(millis: number, decimals?: number): string {
  const text = (millis / 1000).toFixed(decimals ?? 3);
  return `${decimals === undefined ? Number(text) : text} s`;
}
