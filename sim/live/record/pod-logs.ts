/**
 * Copies the containers' logs from the nodes' disks while a run goes on.
 *
 * Invariants:
 * - Each log gets a hard link at once, so that its last lines outlive the removal of its pod.
 * - No file stays open, because that would keep a disk from recovering after a power cut.
 */

import {
  closeSync,
  fstatSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  statSync,
  unlinkSync,
} from 'node:fs';
import { join } from 'node:path';

import type { TestHost } from '../../test-hosts/test-host.ts';

/** Beyond these sizes, the oldest lines of a log are dropped. */
const bytesMax = { each: 4 * 1024 * 1024, total: 128 * 1024 * 1024 };
const linksDirectory = '/var/log/kept';

/** One run of one container. */
export interface ContainerLog {
  readonly namespace: string;
  readonly pod: string;
  readonly uid: string;
  readonly container: string;
  /** The container's restart count. */
  readonly run: number;
  readonly isTruncated: boolean;
  readonly lines: readonly { readonly unixMillis: number; readonly text: string }[];
}

interface Copy extends Omit<ContainerLog, 'lines' | 'isTruncated'> {
  readonly chunks: Buffer[];
  bytes: number;
  isTruncated: boolean;
}

/** A log has a further file after each rotation. */
interface Source {
  readonly copy: Copy;
  readonly path: string;
  readonly isLink: boolean;
  offset: number;
}

export class PodLogs {
  readonly #nodes: readonly Pick<TestHost, 'pathOf'>[];
  /** By the path of the log. */
  readonly #copies = new Map<string, Copy>();
  /** By the path of the log and the file's inode. */
  readonly #sources = new Map<string, Source>();
  #links = 0;
  #bytes = 0;

  constructor(nodes: readonly Pick<TestHost, 'pathOf'>[]) {
    this.#nodes = nodes;
  }

  /** Finds new logs, and copies what all have gained. */
  collect(): void {
    for (const node of this.#nodes) {
      const root = node.pathOf('/var/log/pods');
      for (const pod of list(root))
        for (const container of list(join(root, pod)))
          for (const file of list(join(root, pod, container)).filter((name) => /^\d+\.log$/.test(name)))
            unlessGone(() => this.#follow(node, [root, pod, container, file]));
    }
    for (const [key, source] of this.#sources) unlessGone(() => this.#read(key, source));
  }

  /** Returns the logs in the order in which they appeared, or only those of one pod. */
  logs(podUid?: string): readonly ContainerLog[] {
    return [...this.#copies.values()]
      .filter(({ uid }) => uid === (podUid ?? uid))
      .map((copy) => ({ ...copy, lines: parseLog(Buffer.concat(copy.chunks).toString()) }));
  }

  #follow(node: Pick<TestHost, 'pathOf'>, parts: readonly [string, string, string, string]): void {
    const path = join(...parts);
    const key = `${path} ${statSync(path).ino}`;
    if (this.#sources.has(key)) return;
    const [namespace = '', pod = '', uid = ''] = parts[1].split('_');
    const identity = { namespace, pod, uid, container: parts[2], run: Number.parseInt(parts[3], 10) };
    const copy = this.#copies.getOrInsertComputed(path, () => ({
      ...identity,
      chunks: [],
      bytes: 0,
      isTruncated: false,
    }));
    const link = node.pathOf(`${linksDirectory}/${this.#links++}`);
    unlessGone(() => mkdirSync(node.pathOf(linksDirectory)));
    // A full disk has no space for a link.
    const isLink = unlessGone(() => linkSync(path, link) ?? true) === true;
    this.#sources.set(key, { copy, path: isLink ? link : path, isLink, offset: 0 });
  }

  #read(key: string, source: Source): void {
    const file = openSync(source.path, 'r');
    try {
      const { size, nlink } = fstatSync(file);
      const start = Math.max(source.offset, size - bytesMax.each);
      if (size > start) {
        const chunk = Buffer.allocUnsafe(size - start);
        source.copy.isTruncated ||= start > source.offset;
        source.offset = start + readSync(file, chunk, 0, chunk.length, start);
        this.#append(source.copy, chunk.subarray(0, source.offset - start));
      }
      if (!source.isLink || nlink > 1) return;
      this.#sources.delete(key);
      unlinkSync(source.path);
    } finally {
      closeSync(file);
    }
  }

  #append(copy: Copy, chunk: Buffer): void {
    copy.chunks.push(chunk);
    copy.bytes += chunk.length;
    this.#bytes += chunk.length;
    while (copy.bytes > bytesMax.each || (this.#bytes > bytesMax.total && copy.bytes > 0)) {
      const { length } = copy.chunks.shift()!;
      copy.bytes -= length;
      this.#bytes -= length;
      copy.isTruncated = true;
    }
  }
}

/** Parses the format of the CRI, in which `P` marks a part of a line. It skips what a truncation has damaged. */
function parseLog(text: string): ContainerLog['lines'] {
  const lines: { unixMillis: number; text: string }[] = [];
  const partial = new Map<string, string>();
  let unixMillis = 0;
  for (const [, time, stream, tag, content] of text.matchAll(
    /^(\d{4}-\S+) (stdout|stderr) ([FP]) ?([^\n]*)/gm,
  )) {
    const joined = (partial.get(stream!) ?? '') + content!;
    unixMillis = Date.parse(time!);
    partial.delete(stream!);
    if (tag === 'P') partial.set(stream!, joined);
    else lines.push({ unixMillis, text: joined });
  }
  return [...lines, ...[...partial.values()].map((rest) => ({ unixMillis, text: rest }))];
}

function list(directory: string): readonly string[] {
  return unlessGone(() => readdirSync(directory)) ?? [];
}

/** Ignores the errors of the file system, because a pod or a disk can go at any time. */
function unlessGone<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    return undefined;
  }
}
