import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { formatYaml } from '../../src/api/yaml/format.ts';
import { UserError } from '../../src/base/user-error.ts';
import { packageDirectory } from '../../src/host/program.ts';
import { recordingFile, type PageData, type Recording } from '../scenario/recording/recording.ts';
import { stepNeedsOf } from '../scenario/recording/step-needs.ts';
import { readKeyOf, type ReadFile, type RenderOptions } from '../manifests/read-files.ts';
import type { Redaction } from '../manifests/redaction.ts';
import { manifestSchema } from '../scenario/actions/action.ts';
import { parseScenario } from '../scenario/parse-scenario.ts';
import { pairVerdictOf } from '../scenario/remedy/pair.ts';
import { recordSimulation } from '../scenario/simulation.ts';
import { style } from '../view/style.ts';
import { prepareGuest } from './guest-programs.ts';
import { fileReader } from './rendering/manifest-files.ts';
import { nodeEngine } from './node-engine.ts';
import { readExtension, readExtensionGraph } from './read-extension.ts';
import { readScenarioPolicy } from './read-policy.ts';
import {
  baseDirectoryOf,
  loadRawScenario,
  loadScenario,
  readScenario,
  type ScenarioSource,
} from './source.ts';
import { redactionFor, type SecretsFlag } from './exported-scenario.ts';
import { isShippedText } from './shipped-scenarios.ts';
import { withoutOutput } from './without-output.ts';
import { scenarioText } from '../scenario/scenario-text.ts';

/** Simulates one seed and returns the recording that the viewer displays, and what its steps need. @throws UserError */
async function recordRun(
  source: ScenarioSource,
  seed: number,
): Promise<Pick<PageData, 'recording' | 'needs'>> {
  const text = scenarioText(loadRawScenario(source, seed));
  const scenario = readScenario(text, 'scenario.yaml', baseDirectoryOf(source));
  // The runs of a pair are compared by the lines of the file that has both.
  const run = source.only === undefined ? scenario : loadScenario(source, seed);
  const recording = await recordSimulation(run, text, { seed, engine: nodeEngine });
  return { recording, needs: stepNeedsOf(run.timeline, recording.steps) };
}

/** Simulates one seed, with and without the remedy if there is one, and returns the data of the page. @throws UserError */
export async function recordPage(
  source: ScenarioSource,
  seed: number,
  flag: SecretsFlag = {},
): Promise<Omit<PageData, 'worker'>> {
  const redaction = redactionFor(source, flag);
  const record = async (one: ScenarioSource) => {
    const { scenario, ...input } = pageInputOf(one, seed, redaction);
    const { recording, ...ofRun } = await recordRun(one, seed);
    return { recording: { ...(redaction?.report(recording) ?? recording), scenario }, ...input, ...ofRun };
  };
  const scenario = source.type === 'file' ? loadScenario(source, seed) : undefined;
  if (scenario?.modes.includes('sim') === false)
    throw new UserError(
      `${scenario.file} runs only on real processes: run it with --real, and view the directory that its report names`,
      { exitCode: 2 },
    );
  if (scenario?.remedy === undefined) return await record(source);
  const first = await record({ ...source, only: 'outage' });
  const remedy = await record({ ...source, only: 'remedy' });
  const { outcome, reason } = pairVerdictOf(first.recording.report, remedy.recording.report);
  const pair = { outcome, reason, changes: scenario.remedy.changes };
  const shown = redaction?.learn({ scenario: scenario.raw, changes: pair.changes }).report(pair) ?? pair;
  return { ...first, pair: { ...shown, remedy } };
}

/** Returns the page that a real run has saved, or undefined if `path` is not the directory of one. @throws UserError */
export function readSavedPage(path: string, flag: SecretsFlag): Omit<PageData, 'worker'> | undefined {
  const file = join(path, recordingFile);
  if (!existsSync(file)) return undefined;
  try {
    const page = JSON.parse(readFileSync(file, 'utf8')) as Omit<PageData, 'worker'>;
    const { version, report } = page.recording;
    // The name and the seed become part of a file name and of the page's title.
    if (version === 1 && /^[\w.-]+$/.test(report.scenario) && Number.isInteger(report.seed))
      return flag.includeSecrets === true ? page : { ...page, recording: withoutOutput(page.recording) };
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
  }
  throw new UserError(`${file} is not a recording of this release; run the scenario again`, { exitCode: 2 });
}

/** Renders a self-contained HTML page, which can also rerun the scenario. */
export function renderViewPage(data: Omit<PageData, 'worker'>): string {
  return htmlOf({ ...data, worker: data.recording.outputs === undefined ? readScript('worker') : '' });
}

/** Returns the text of the scenario, and everything else that the page needs to run it. */
export function pageInputOf(
  source: ScenarioSource,
  seed: number,
  redaction: Redaction | undefined,
): Omit<PageData, 'worker' | 'recording'> & Pick<Recording, 'scenario'> {
  const raw = loadRawScenario(source, seed);
  // The page reruns the scenario, so it needs every file that parsing reads.
  const reads = new Map<
    string,
    { name: string; options: RenderOptions | undefined; content: ReturnType<ReadFile> }
  >();
  const readFile = fileReader(baseDirectoryOf(source));
  const policy =
    raw.cluster.policy === undefined
      ? undefined
      : readScenarioPolicy(raw.cluster.policy, baseDirectoryOf(source));
  parseScenario(
    scenarioText(raw),
    'scenario.yaml',
    (name, options) => {
      const content = readFile(name, options);
      reads.set(readKeyOf(name, options), { name, options, content });
      return content;
    },
    policy && (() => policy),
    (program) => prepareGuest(program, baseDirectoryOf(source)),
    (path) => readExtension(path, baseDirectoryOf(source)),
  );
  // The files of shipped scenarios are public, and a run in the page needs their exact text.
  const isPrivate = (content: ReturnType<ReadFile>): boolean =>
    typeof content !== 'string' || !isShippedText(content);
  redaction?.learn({ scenario: raw, files: Array.from(reads.values(), ({ content }) => content) });
  const countBefore = redaction?.count;
  const shown = redaction?.data(raw) ?? raw;
  const files = Object.fromEntries(
    Array.from(reads.values(), ({ name, options, content }) => {
      const reference = { file: name, ...options };
      const { file, ...shownOptions } = redaction?.data(reference, manifestSchema) ?? reference;
      return [
        readKeyOf(file, shownOptions),
        redaction && isPrivate(content) ? redaction.file(content) : content,
      ];
    }),
  );
  const hasPlaceholders = redaction?.count !== countBefore;
  const extensions = Object.fromEntries(
    (raw.extensions ?? []).map((path) => [path, readExtensionGraph(path, baseDirectoryOf(source))]),
  );
  const steps = (shown.timeline ?? []).map((step) => formatYaml(step, { isInline: () => true }).trim());
  return {
    scenario: scenarioText(shown),
    ...(hasPlaceholders && { hasPlaceholders }),
    files,
    policy: policy?.bundle,
    extensions,
    steps,
  };
}

function htmlOf(data: PageData): string {
  // A `</script>` inside a string would close the element that contains the data.
  const json = JSON.stringify(data).replaceAll('<', '\\u003c');
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline' 'unsafe-eval' blob:; worker-src blob:; img-src data:">
<link rel="icon" href="data:,">
<title>${data.recording.report.scenario}, seed ${data.recording.report.seed}</title>
<style>${style}</style>
</head>
<body>
<script type="application/json" id="data">${json}</script>
<script>${readScript('page')}</script>
</body>
</html>
`;
}

/** Reads a browser script that the build bundled from sim/view. */
function readScript(name: 'page' | 'worker'): string {
  const path = join(packageDirectory, 'dist/view', `${name}.js.gz`);
  try {
    return gunzipSync(readFileSync(path)).toString();
  } catch (error) {
    throw new UserError(`${path} is missing: run npm run build`, { cause: error });
  }
}

/** Serves a page on 127.0.0.1 until the process exits, and returns its URL. @throws UserError */
export async function servePage(html: string, port: number): Promise<string> {
  const server = createServer((request, response) => {
    if (request.url !== '/') response.writeHead(404).end();
    else response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(html);
  });
  await new Promise<void>((listening, failed) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const remedy = error.code === 'EADDRINUSE' ? ': choose another with --port' : '';
      failed(new UserError(`cannot listen on port ${port}: ${error.message}${remedy}`));
    });
    server.listen(port, '127.0.0.1', listening);
  });
  const { port: bound } = server.address() as { readonly port: number };
  return `http://127.0.0.1:${bound}/`;
}
