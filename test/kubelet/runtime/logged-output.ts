import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { ContainerLog, defaultLogBounds } from '../../../src/kubelet/runtime/container-log.ts';
import { LogCursor } from '../../../src/kubelet/runtime/log-cursor.ts';
import type { Platform } from '../../../src/platform/platform.ts';

export interface Streams {
  readonly stdout: string;
  readonly stderr: string;
}

export async function readStreams({ disk, clock }: Platform, directory: string): Promise<Streams> {
  const cursor = await LogCursor.open({ disk, clock, directory, name: '0.log', writer: undefined });
  const text = { stdout: '', stderr: '' };
  for (let entries = await cursor.next(); entries !== undefined; entries = await cursor.next()) {
    for (const { stream, content, partial } of entries) {
      text[stream] += `${decodeUtf8(content)}${partial ? '' : '\n'}`;
    }
  }
  return text;
}

/** Returns the specification of a shell script that runs under a shim in `directory`. */
export function scriptIn(directory, script) {
  const environment = { PATH: process.env['PATH'] };
  return { directory, command: ['sh', '-c', script], environment, workingDirectory: directory };
}

/** Resumes the log of a launched program, as a restarted agent does. The log is not rotated. */
export function resumeLog(platform, directory, program) {
  const bounds = { ...defaultLogBounds, fileBytesMax: 2 ** 30 };
  const place = { directory, name: '0.log', positionDirectory: directory };
  return ContainerLog.resume({ ...platform, ...place, bounds, program });
}

/** Waits for the program's exit, and returns its log. */
export async function finishLog(platform, directory, program, log) {
  await program.exited;
  await log.close();
  program.release();
  return await readStreams(platform, directory);
}

/** Prints numbered lines of 8 KiB, so that 512 of them fill a segment. */
export const printLines = (first, last) => `seq -f %08191.0f ${first} ${last}`;

/** Summarizes output as ranges of consecutive numbers, such as `1-20`, and its other lines. */
export function rangesOf(text) {
  const ranges = [];
  for (const line of text.split('\n').slice(0, -1)) {
    const last = ranges.at(-1);
    if (!/^\d+$/.test(line)) ranges.push(line.replace(/^\d+/, ''));
    else if (Array.isArray(last) && last[1] + 1 === Number(line)) last[1]++;
    else ranges.push([Number(line), Number(line)]);
  }
  return ranges.map((range) => (Array.isArray(range) ? range.join('-') : range));
}
