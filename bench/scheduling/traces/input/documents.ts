import { withoutLogs } from '../../../../sim/cluster/dumps/container-logs.ts';
import { jsonObjects, yamlObjects, type Located } from '../../../../sim/cluster/dumps/documents.ts';
import { withFirst } from './pipes.ts';
import { readLines, readText, recordLengthMax } from './text.ts';

/** Streams the objects of a JSON or YAML file, or of `bytes` in its place. @throws UserError if the syntax is invalid */
export function readObjects(path: string, bytes?: Iterable<Uint8Array>): Iterable<Located> {
  const source = { name: `the trace ${path}`, lengthMax: recordLengthMax };
  return withFirst(readText(path, bytes), (start, all) => {
    const text = withoutLogs(all, source.name);
    return /^\s*[{[]/.test(start) ? jsonObjects(text, source) : yamlObjects(readLines(path, text), source);
  });
}
