import { Deflate, Inflate, Z_SYNC_FLUSH } from 'pako';

import { assert } from '../base/assert.ts';
import { concatBytes, decodeUtf8, encodeUtf8 } from '../base/bytes.ts';

/** The headers of a SPDY stream. Names are lowercase. */
export type SpdyHeaders = Readonly<Record<string, string>>;

const headerBytesMax = 256 * 1024;
/** Limits the input, because zlib can expand data a thousandfold and decompression cannot be interrupted. */
const compressedBytesMax = 16 * 1024;

/** Compresses the header blocks of one direction of a connection, which together form one zlib stream. */
export class HeaderWriter {
  readonly #deflate = new Deflate({ dictionary: dictionary() });
  #chunks: Uint8Array[] = [];

  constructor() {
    this.#deflate.onData = (chunk) => void this.#chunks.push(chunk as Uint8Array);
  }

  write(headers: SpdyHeaders): Uint8Array {
    const entries = Object.entries(headers);
    const texts = entries.flatMap(([name, value]) => [name.toLowerCase(), value]).map(withLength);
    this.#deflate.push(concatBytes([uint32(entries.length), ...texts]), Z_SYNC_FLUSH);
    const bytes = concatBytes(this.#chunks);
    this.#chunks = [];
    return bytes;
  }
}

/** Decompresses the header blocks of one direction of a connection. */
export class HeaderReader {
  readonly #inflate = new Inflate({ dictionary: dictionary() });
  #chunks: Uint8Array[] = [];

  constructor() {
    this.#inflate.onData = (chunk) => void this.#chunks.push(chunk as Uint8Array);
  }

  /** Parses one header block. Returns undefined if it is malformed or too large. */
  read(compressed: Uint8Array): SpdyHeaders | undefined {
    if (compressed.length > compressedBytesMax) return undefined;
    this.#inflate.push(compressed, Z_SYNC_FLUSH);
    const bytes = concatBytes(this.#chunks);
    this.#chunks = [];
    if (this.#inflate.err !== 0 || bytes.length < 4 || bytes.length > headerBytesMax) return undefined;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let at = 4;
    const text = (): string | undefined => {
      if (at + 4 > bytes.length) return undefined;
      const start = at + 4;
      at = start + view.getUint32(at);
      return at > bytes.length ? undefined : decodeUtf8(bytes.subarray(start, at));
    };
    const headers: Record<string, string> = {};
    for (let remaining = view.getUint32(0); remaining > 0; remaining--) {
      const [name, value] = [text(), text()];
      if (name === undefined || value === undefined) return undefined;
      headers[name] = value;
    }
    return headers;
  }
}

function uint32(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff);
}

function withLength(text: string): Uint8Array {
  const bytes = encodeUtf8(text);
  return concatBytes([uint32(bytes.length), bytes]);
}

const words =
  'options head post put delete trace accept accept-charset accept-encoding accept-language accept-ranges age allow ' +
  'authorization cache-control connection content-base content-encoding content-language content-length content-location ' +
  'content-md5 content-range content-type date etag expect expires from host if-match if-modified-since if-none-match ' +
  'if-range if-unmodified-since last-modified location max-forwards pragma proxy-authenticate proxy-authorization range ' +
  'referer retry-after server te trailer transfer-encoding upgrade user-agent vary via warning www-authenticate method get ' +
  'status 200_OK version HTTP/1.1 url public set-cookie keep-alive origin';

const phrases =
  '100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505' +
  '203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden' +
  '404 Not Found500 Internal Server Error501 Not Implemented503 Service Unavailable' +
  'Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMT' +
  'chunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,text/javascript,' +
  'publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.';

/** Returns the preset zlib dictionary (SPDY/3, section 2.6.10.1). */
function dictionary(): Uint8Array {
  const parts = words.split(' ').map((word) => withLength(word.replace('_', ' ')));
  const bytes = concatBytes([...parts, encodeUtf8(phrases)]);
  assert(bytes.length === 1423, 'the SPDY/3 dictionary must have 1423 bytes');
  return bytes;
}
