import { encodeUtf8 } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { compareStrings } from '../../base/order.ts';
import { DiskError } from '../../platform/errors.ts';
import type { HttpResponse } from '../../platform/http.ts';
import type { Platform } from '../../platform/platform.ts';
import { textResponse } from './responses.ts';

const chunkBytes = defineLimit('kubelet.node-log-bytes', 64 * 1024, [16, 1024]);
const notFound = textResponse(404, 'no such file or directory in the log directory of this node\n');

/**
 * Serves `/logs/PATH`: a file or a directory listing below `logRoot`. Links that leave it are not followed,
 * because a pod that mounts the directory could plant one to read any file of the node.
 */
export async function serveNodeLogs(
  platform: Platform,
  logRoot: string | undefined,
  segments: readonly string[],
  query: URLSearchParams,
): Promise<HttpResponse> {
  const { disk, files } = platform;
  if (logRoot === undefined)
    return textResponse(404, 'node logs are served only by an agent that runs as root on its own host\n');
  if (query.has('query'))
    return textResponse(
      501,
      'log queries are not supported: request a file, or run journalctl on the node\n',
    );
  if (segments.some((segment) => segment.includes('\0'))) return notFound;
  try {
    const root = await files.resolve(logRoot);
    const path = await files.resolve([root, ...segments].join('/'));
    if (!`${path}/`.startsWith(`${root}/`)) return notFound;
    return await files.withPinned(path, async (file) => {
      if (file.type === 'file') return { ...textResponse(200, ''), body: streamFile(platform, path) };
      if (file.type !== 'directory') return notFound;
      const lines = ['<pre>'];
      for (const name of (await disk.list(file.path)).toSorted(compareStrings)) {
        const entry = await files.describe(`${file.path}/${name}`, 'shown');
        // Percent-encoding also keeps markup out of the page.
        const link = encodeURIComponent(name) + (entry?.type === 'directory' ? '/' : '');
        lines.push(`<a href="${link}">${link}</a>`);
      }
      const body = encodeUtf8(`${lines.join('\n')}\n</pre>\n`);
      return { status: 200, headers: { 'content-type': 'text/html; charset=utf-8' }, body };
    });
  } catch (error) {
    if (error instanceof DiskError && (error.code === 'ENOENT' || error.code === 'ENOTDIR')) return notFound;
    throw error;
  }
}

/** Opens the file only when the body is read, so that a response that is never sent leaks no descriptor. */
async function* streamFile({ disk, files }: Platform, path: string): AsyncGenerator<Uint8Array> {
  await using file = await files.withPinned(path, async (pinned) =>
    pinned.type === 'file' ? await disk.open(pinned.path, 'read') : undefined,
  );
  if (file === undefined) return;
  const size = await file.size();
  for (let offset = 0; offset < size; offset += chunkBytes.value)
    yield await file.read(offset, chunkBytes.value);
}
