import { describe, expect, it } from 'vitest';

import { LogBuffer, logLineCharsMax, logLinesMax } from '../../src/console/log-buffer.ts';

describe('a displayed log', () => {
  it('joins characters and lines that chunks split, and drops terminal escapes', () => {
    const buffer = new LogBuffer();
    for (const byte of Buffer.from('\u001b[1;31mgrößer\u001b[0m\r\n\tnext\u0007'))
      buffer.push(Uint8Array.of(byte));
    expect([buffer.lines, buffer.partial]).toEqual([['größer'], '\tnext']);
  });

  it('bounds the number and the length of lines', () => {
    const buffer = new LogBuffer();
    for (let i = 0; i < 3; i++) buffer.push(Buffer.from('x'.repeat(logLineCharsMax)));
    expect(buffer.partial).toBe(`${'x'.repeat(logLineCharsMax)} …`);
    buffer.push(Buffer.from(Array.from({ length: 3 * logLinesMax }, (_, i) => `${i}\n`).join('')));
    expect([buffer.lines.length, buffer.lines.at(-1)]).toEqual([logLinesMax, String(buffer.count - 1)]);
  });
});
