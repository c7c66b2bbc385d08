import { withoutLogs } from '../../../../sim/manifests/dumps/container-logs.ts';
import { jsonObjects, yamlObjects, type Located } from '../../../../sim/manifests/dumps/documents.ts';
import { isMap, type JsonMap } from '../../../../src/api/formats/json.ts';
import { unreadable } from './files.ts';
import { withFirst } from './pipes.ts';
import { readLines, readText, recordLengthMax } from './text.ts';

const lengthMax = 400 * 2 ** 20;

/** Parses a JSON file as a whole. Any value other than an object gives an empty one. @throws UserError */
export function readJsonObject(path: string): JsonMap {
  let text = '';
  for (const chunk of readText(path))
    if ((text += chunk).length > lengthMax) throw unreadable(path, `it exceeds ${lengthMax} characters`);
  try {
    const value: unknown = JSON.parse(text);
    return isMap(value) ? value : {};
  } catch (error) {
    throw unreadable(path, `it is not valid JSON: ${(error as Error).message}`);
  }
}

/** Streams the objects of a JSON or YAML file, or of `bytes` in its place. @throws UserError if the syntax is invalid */
export function readObjects(path: string, bytes?: Iterable<Uint8Array>): Iterable<Located> {
  const source = { name: `the trace ${path}`, lengthMax: recordLengthMax };
  return withFirst(readText(path, bytes), (start, all) => {
    const text = withoutLogs(all, source.name);
    return /^\s*[{[]/.test(start) ? jsonObjects(text, source) : yamlObjects(readLines(path, text), source);
  });
}
