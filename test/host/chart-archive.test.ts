import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';

import { unpack } from '../../src/host/files/chart-archive.ts';
import { computeChecksum } from '../../src/kubelet/runtime/images/tar-format.ts';
import { tar } from '../kubelet/runtime/image-archive.ts';

const file = (path, text = 'text', type = undefined) => ({ path, bytes: Buffer.from(text), type });
const extended = (type, text) => file('extended', text, type);
const plain = file('shop/values.yaml');
const longName = `shop/templates/${'größe/'.repeat(30)}map.yaml`;

function read(archive) {
  let isKnown = true;
  const entries = [...unpack(gzipSync(archive), () => (isKnown = false))];
  return { isKnown, files: entries.map(([name, content]) => [name, String(content)]) };
}

/** Returns an archive of `plain` whose header has these texts, by offset. */
function withHeader(texts) {
  const archive = tar([plain]);
  for (const [offset, text] of Object.entries(texts)) archive.write(text, Number(offset));
  archive.write(`${computeChecksum(archive).toString(8).padStart(6, '0')}\0`, 148);
  return archive;
}

describe('a packaged chart', () => {
  it.each([
    ['a pax header', [file(longName)]],
    ['a GNU header', [extended('L', `${longName}\0`), file('cut')]],
  ])('has the long name in %s', (_, files) => {
    expect(read(tar([...files, plain]))).toEqual({
      isKnown: true,
      files: [
        [longName, 'text'],
        [plain.path, 'text'],
      ],
    });
  });

  it('has the prefix of a ustar header in its name', () => {
    expect(read(withHeader({ 345: 'a' }))).toEqual({ isKnown: true, files: [[`a/${plain.path}`, 'text']] });
  });

  it.each([
    ['a size in a pax header', tar([extended('x', '10 size=4\n'), plain])],
    ['a sparse name', tar([extended('x', '21 GNU.sparse.name=a\n'), plain])],
    ['a global header', tar([extended('g', '10 path=a\n'), plain])],
    ['two pax headers', tar([extended('x', '10 path=a\n'), extended('x', '8 uid=1\n'), plain])],
    ['two long names', tar([extended('L', 'b'), extended('x', '10 path=a\n'), plain])],
    ['a directory with content', tar([file('shop/', '\0', '5')])],
    ['an unknown type', tar([file('shop/a', 'text', 'Z')])],
    ['a prefix in a GNU header', withHeader({ 257: 'ustar  \0', 345: 'a.tgz' })],
    ['a header of star', withHeader({ 508: 'tar' })],
    ['a malformed size', withHeader({ 124: '4\u00000' })],
    ['truncated content', tar([plain]).subarray(0, 514)],
  ])('is unknown with %s', (_, archive) => {
    expect(read(archive).isKnown).toBe(false);
  });
});
