import { concatBytes } from '../../base/bytes.ts';
import { dictionary } from '../../base/dictionary.ts';
import { byteStringOf } from '../../base/protobuf.ts';
import type { HttpResponse } from '../../platform/http.ts';

/**
 * A page is buffered until it is complete. One that exceeds this size, or would grow by more than this, is
 * passed through unchanged.
 */
const pageBytesMax = 1024 * 1024;

/** The attributes that contain links, with the elements in which they do. */
const elementsByAttribute = dictionary<readonly string[]>({
  action: ['form'],
  background: ['body'],
  cite: ['blockquote', 'del', 'ins', 'q'],
  classid: ['object'],
  codebase: ['applet', 'object'],
  data: ['object'],
  formaction: ['button', 'input'],
  href: ['a', 'area', 'base', 'link'],
  icon: ['command'],
  longdesc: ['frame', 'iframe', 'img'],
  manifest: ['html'],
  poster: ['video'],
  profile: ['head'],
  src: ['audio', 'embed', 'frame', 'iframe', 'img', 'input', 'script', 'source', 'video'],
  usemap: ['img', 'input', 'object'],
});

/** The content of these elements is raw text, even if it looks like tags. */
const textElements = /^(?:iframe|noembed|noframes|noscript|script|style|textarea|title|xmp)$/;

type Relink = (link: string) => string;

/**
 * Rewrites the links of an HTML page with `relink`. All other bytes are preserved, whatever their encoding.
 */
export function relinkedPage(body: HttpResponse['body'], relink: Relink): HttpResponse['body'] {
  if (body instanceof Uint8Array) return relinked(body, relink);
  return {
    [Symbol.asyncIterator]() {
      const source = body[Symbol.asyncIterator]();
      const pieces = relinkedPieces(source, relink);
      return {
        next: () => pieces.next(),
        // Cancel the source directly, because a generator that is waiting for data would not see the client
        // disconnect.
        return: async () => (await source.return?.()) ?? { done: true, value: undefined },
      };
    },
  };
}

async function* relinkedPieces(
  source: AsyncIterator<Uint8Array>,
  relink: Relink,
): AsyncGenerator<Uint8Array> {
  const held: Uint8Array[] = [];
  let step = await source.next();
  for (let length = 0; step.done !== true && length <= pageBytesMax; step = await source.next()) {
    held.push(step.value);
    length += step.value.length;
  }
  yield relinked(concatBytes(held), relink);
  for (; step.done !== true; step = await source.next()) yield step.value;
}

function relinked(page: Uint8Array, relink: Relink): Uint8Array {
  if (page.length > pageBytesMax) return page;
  const text = byteStringOf(page);
  let result = '';
  let copied = 0;
  for (const [at, link] of linksIn(text)) {
    result += text.slice(copied, at) + relink(link);
    copied = at + link.length;
    if (result.length - copied > pageBytesMax) return page;
  }
  result += text.slice(copied);
  return new Uint8Array(result.length).map((_, at) => result.charCodeAt(at));
}

/**
 * Each pattern consumes what it has started to match, even if it is unterminated, so the scan takes linear
 * time.
 */
function* linksIn(page: string): Iterable<readonly [at: number, link: string]> {
  const opening = /<!--[^]*?(?:-->|$)|<([a-z][^\s/>]*)/gi;
  const attribute = /[\s/]*([^\s/>][^\s/>=]*)(?:\s*=\s*(?:"([^"]*)"?|'([^']*)'?|([^\s>]*)))?/dy;
  for (let tag = opening.exec(page); tag !== null; tag = opening.exec(page)) {
    const element = tag[1]?.toLowerCase();
    if (element === undefined) continue;
    attribute.lastIndex = opening.lastIndex;
    for (let found = attribute.exec(page); found !== null; found = attribute.exec(page)) {
      opening.lastIndex = attribute.lastIndex;
      const value = found.indices?.slice(2).find((range) => range !== undefined);
      const isLink = elementsByAttribute[found[1]!.toLowerCase()]?.includes(element) === true;
      if (isLink && value !== undefined) yield [value[0], page.slice(...value)];
    }
    if (!textElements.test(element)) continue;
    const closing = new RegExp(`</${element}[\\s/>]`, 'gi');
    closing.lastIndex = opening.lastIndex;
    opening.lastIndex = closing.exec(page)?.index ?? page.length;
  }
}
