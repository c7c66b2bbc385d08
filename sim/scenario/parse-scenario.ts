/**
 * sim/scenario parses and validates scenario files, and runs them in simulation (simulation.ts).
 */

import { readDocument, readDocuments } from '../../src/api/yaml/document.ts';
import { lineOf, type YamlNode, type YamlPath } from '../../src/api/yaml/node.ts';
import { must } from '../../src/base/assert.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { UserError } from '../../src/base/user-error.ts';
import { actions } from './action-registry.ts';
import { readExpectations } from './read-expectations.ts';
import { readRates, validateServiceWorkload } from './validate-service-workload.ts';
import { isOutside, outsideHost } from '../checks/availability/service-workload.ts';
import { validateBehaviours } from '../cluster/containers/validate-behaviours.ts';
import { validateCounters } from '../cluster/load/counters.ts';
import { isKarpenterPool } from '../cluster/pools/karpenter-pool.ts';
import { durationMillis, type Report } from '../cluster/input/schema.ts';
import { readExtensions, type Extensions, type LoadExtension } from './extensions/extensions.ts';
import { readGuests, validateGuests, type PrepareGuest } from '../cluster/guests/guest-spec.ts';
import { validateWorkloads } from './workloads/registry.ts';
import { scopeOf } from '../cluster/input/scenario-scope.ts';
import type { RawScenario } from './raw-scenario.ts';
import { ObjectCatalog } from '../manifests/object-catalog.ts';
import type { ManifestFiles, ReadFile } from '../manifests/read-files.ts';
import { ineffectiveSettings } from './ineffective-settings.ts';
import { mentionsAccessControl } from './direct-access.ts';
import { readImageSources, validateImages } from './images.ts';
import { leanNotice, validateLeanControlPlane } from './lean-control-plane.ts';
import { readLatency } from './read-latency.ts';
import { readRaft, setsRaftTiming } from './read-raft.ts';
import { withParameters, type ParameterValues } from './parameters.ts';
import { readMeasured } from './read-measured.ts';
import { readNodeGroups, readServerZones } from './read-hosts.ts';
import { firstNodesOf, readPools } from './read-pools.ts';
import { isInlinePolicy, type LoadScenarioPolicy, type ScenarioPolicy } from './scenario-policy.ts';
import { scenarioSchemaErrors } from './scenario-validator.ts';
import { validateJoins } from './validate-joins.ts';
import { validateRealMode } from './validate-real-mode.ts';
import type { Scenario, ScenarioCluster } from './scenario.ts';
import { ModelGaps } from './model-gaps/model-gaps.ts';
import { readTimeline } from './read-timeline.ts';
import { timingOf } from '../../src/cluster/timing.ts';
import { defaults } from '../cluster/defaults.ts';
import { withDefaultDelays } from '../checks/availability/route-delays.ts';
import { defaultClassesFor } from '../manifests/storage-classes.ts';
import { mapOf, textOf } from '../../src/api/formats/json.ts';
import { isChaosMeshObject } from '../manifests/chaos/experiment.ts';
import { storeOptionsOf, type RawCluster } from './cluster-settings.ts';
import { readApiCapacity, readLeaderElection } from './read-control-plane.ts';
import { validateApiLoads } from './validate-api-loads.ts';
import { readDumpedCluster, type DumpedCluster } from './dump/read-dumped-cluster.ts';
import type { Manifest } from '../manifests/manifest.ts';
import { unsimulatedGap } from '../manifests/releases.ts';
import { idleGap } from '../manifests/chaos/chaos-plan.ts';
import type { Located } from '../manifests/merge.ts';
import { withRealDefaults } from './real-defaults.ts';
import { dataEntriesOf, validateDataWorkloads } from './workloads/data-workloads.ts';
import { readRemedy } from './remedy/read-remedy.ts';
import type { Unused } from './remedy/unused-parts.ts';
import { formatPath } from '../manifests/fields.ts';

export interface ParsedScenario extends Scenario {
  /** The content of the file, for printing and shrinking. */
  readonly raw: RawScenario;
  readonly remedy?: { readonly scenario: ParsedScenario; readonly changes: readonly string[] } | undefined;
}

type Parsed = Result<ParsedScenario, readonly string[]>;

/** A validation error. `line` is its sort key, and `text` includes the file and line. */
interface ValidationError {
  readonly line: number;
  readonly text: string;
}

/** Several restarts of a container that waits for another fit in it. */
const settleTimeoutDefault = '2m';

/** Only the first few errors are shown, because later ones are often caused by them. */
const errorsShownMax = 5;

/**
 * Parses and validates a scenario. On failure it returns all errors that can be found without running it, in
 * line order. Each gives the file and line, the problem and a remedy. A scenario that is given as data has
 * only line 1.
 */
export function parseScenario(
  text: string | RawScenario,
  file: string,
  readFile: ReadFile,
  loadPolicy?: LoadScenarioPolicy,
  prepareGuest?: PrepareGuest,
  loadExtension?: LoadExtension,
  parameters: ParameterValues = {},
): Parsed {
  const document = documentOf(text, file);
  if (!document.ok) return err([document.error]);
  return withParameters(document.value, file, parameters, ({ root, value }) =>
    readPair(root, withRealDefaults(value, file), file, readFile, loadPolicy, prepareGuest, loadExtension),
  );
}

/** Reads the scenario, and the run with its remedy if it has one. */
function readPair(
  root: YamlNode,
  value: unknown,
  file: string,
  readFile: ReadFile,
  loadPolicy?: LoadScenarioPolicy,
  prepareGuest?: PrepareGuest,
  loadExtension?: LoadExtension,
): Parsed {
  if ('component' in mapOf(value))
    return err([
      `${file}: this needs a store or a cluster, but the scenario runs one component; inspect it with \`drydock sim replay\``,
    ]);
  const read = ({ value: content, locate }: Located<YamlPath>, unused?: Unused[]): Parsed => {
    const lineAt = (path: YamlPath, key?: string): number =>
      key === undefined ? lineOf(root, locate(path)) : lineOf(root, locate([...path, key]).slice(0, -1), key);
    return readContent(content, lineAt, file, readFile, loadPolicy, prepareGuest, loadExtension, unused);
  };
  const unused: Unused[] = [];
  const parsed = read({ value, locate: (path) => path }, 'remedy' in mapOf(value) ? unused : undefined);
  if (!parsed.ok || parsed.value.raw.remedy === undefined) return parsed;
  const remedy = readRemedy(parsed.value, unused, { readFile, directory: directoryOf(file) }, read);
  return remedy.ok ? ok({ ...parsed.value, remedy: remedy.value }) : remedy;
}

function directoryOf(file: string): string {
  return file.slice(0, file.lastIndexOf('/') + 1);
}

/** For a run of a pair, `unused` collects the errors that count only if the other run has them too. */
function readContent(
  value: unknown,
  lineAt: Scenario['lineAt'],
  file: string,
  readFile: ReadFile,
  loadPolicy?: LoadScenarioPolicy,
  prepareGuest?: PrepareGuest,
  loadExtension?: LoadExtension,
  unused?: Unused[],
): Parsed {
  const errors: ValidationError[] = [];
  const errorAt = (line: number, message: string): void => {
    errors.push({ line, text: `${file}:${line}: ${message}` });
  };
  const failure = (): Result<never, readonly string[]> =>
    err([...new Set(errors.toSorted((a, b) => a.line - b.line).map((one) => one.text))]);
  // Extensions add to the schema, so they are loaded first.
  const extensions = readExtensions(value, loadExtension, (i, message) =>
    errorAt(lineAt(['extensions', i]), `extensions[${i}]: ${message}`),
  );
  if (errors.length > 0) return failure();
  for (const { path, key, message } of scenarioSchemaErrors(value, extensions))
    errorAt(lineAt(path, key), message);
  if (errors.length > 0) return failure();
  const raw = value as RawScenario;
  const lineOfPath = (path: YamlPath): number => {
    const last = path.at(-1);
    return typeof last === 'string' ? lineAt(path.slice(0, -1), last) : lineAt(path);
  };
  const report: Report = (path, message) => errorAt(lineOfPath(path), `${formatPath(path)}${message}`);
  const reportUnused: Report = (path, message) =>
    unused === undefined
      ? report(path, message)
      : void unused.push({ path, text: `${file}:${lineOfPath(path)}: ${formatPath(path)}${message}` });
  const directory = directoryOf(file);
  const { controllers = [] } = raw;
  // Steps address a replacement by the names of the components that it replaces.
  const added = controllers.filter(({ replaces }) => replaces === undefined);
  const dump = readDump(raw, { readFile, directory }, report);
  if (errors.length > 0) return failure();
  const settings = { ...(raw.cluster.pools && { agents: 0 }), ...dump?.defaults, ...raw.cluster };
  const isManaged = raw.cluster.provider === 'managed';
  const hasOutsideClients = raw.workload?.service?.some(isOutside) === true;
  const catalog = new ObjectCatalog(
    { readFile, directory },
    {
      hasControllers: added.length > 0,
      hasDriver: settings.provider !== undefined,
      hasStandIns: raw['stand-ins'] ?? dump !== undefined,
      usesRoutes: hasOutsideClients,
      nodeNames: dump?.nodes.map(({ name }) => name) ?? [],
      hookTimeoutMillis: millisOf(raw['hook-timeout']),
    },
  );
  const dumped = dump === undefined ? [] : addDump(dump, catalog, report);
  const manifests = catalog.add(
    (raw.objects ?? []).map((item, i) => ({
      item,
      locate: (path) => `${file}:${lineAt(['objects', i, ...path])}`,
    })),
  );
  for (const error of manifests.ok ? [] : manifests.error) {
    errors.push({ line: lineAt(['objects', error.index]), text: error.text });
  }
  const karpenterPools = catalog.foreign.filter(isKarpenterPool);
  const problem = validateCluster(settings);
  if (problem !== undefined) {
    report(['cluster'], ` ${problem}`);
    return failure();
  }
  const policy = readPolicy(raw, loadPolicy, report);
  const cluster = {
    ...buildCluster(settings, dump, report),
    behaviours: raw.behaviours ?? [],
    ...(raw.cluster.infer === true && { infers: true }),
    // Only requests can show whether a container listens yet.
    ...(raw.workload?.service !== undefined && { startDefault: defaults.start }),
    ...(policy && { policy }),
  };
  const scope = scopeOf(
    cluster,
    catalog,
    added.map(({ name }) => name),
    hasOutsideClients ? [outsideHost] : [],
  );
  if (scope.isStoreOnly && catalog.versions.length > 0) {
    report(['objects'], ' requires API servers; set `servers: 3` and `agents: 0` in cluster');
  }
  const modelGaps = new ModelGaps(raw, scope, file);
  const timeline = readTimeline(
    raw,
    [...actions, ...extensions.actions],
    scope,
    file,
    lineAt,
    report,
    (step) => {
      if (errors.length === 0) modelGaps.checkStep(step);
    },
  );
  const expect = readExpectations(
    raw.expect,
    {
      scope,
      isStoreOnly: cluster.agents === undefined,
      added: extensions.checkers,
      clients: raw.workload?.service ?? [],
      hasFinalReads: dataEntriesOf(raw.workload).length > 0,
    },
    report,
  );
  validateBehaviours(cluster.behaviours, scope, report, reportUnused);
  validateCounters(raw.cluster.counters ?? {}, cluster.behaviours, report, reportUnused);
  validateGuests(controllers, scope, report);
  checkReplacedScheduler(raw, report);
  checkSuspicion(raw, report);
  validateJoins(raw, cluster, report);
  checkWorkloads(raw, extensions, report);
  validateServiceWorkload(raw, scope, report);
  validateDataWorkloads(raw, scope, report);
  const rates = readRates(raw, readFile, report);
  validateApiLoads(raw, scope, report);
  if (raw.modes?.includes('real') === true) validateRealMode(raw, scope, timeline, report, errorAt);
  validateImages(raw, report);
  if (cluster.controlPlane === 'lean') validateLeanControlPlane(raw, report);
  const read = errors.length > 0 ? ok(undefined) : readMeasured(raw, { readFile, directory }, catalog);
  if (!read.ok) report(['measured'], `: ${read.error}`);
  const measured = read.ok ? read.value : undefined;
  for (const [i, behaviour] of cluster.behaviours.entries())
    if ('measured' in behaviour && behaviour.measured?.archive !== undefined)
      report(
        ['behaviours', i, 'measured'],
        ' is checked only in a file; name that with the key `measured` of the scenario',
      );
  // Building a program can take minutes, so it waits until the rest is valid.
  const guests = errors.length > 0 ? [] : readGuests(controllers, prepareGuest, report);
  if (errors.length > 0 || !manifests.ok) return failure();
  for (const [i, behaviour] of cluster.behaviours.entries())
    modelGaps.checkBehaviour(behaviour, lineAt(['behaviours', i]));
  const first = [...(isManaged ? defaultClassesFor(catalog.versions) : []), ...dumped];
  return ok({
    name: raw.name,
    about: raw.about,
    file,
    raw,
    modes: raw.modes ?? ['sim'],
    cluster: { ...cluster, behaviours: [...cluster.behaviours, ...(measured?.behaviours ?? [])] },
    ...(measured && { measuredGaps: measured.gaps }),
    manifests: [...first, ...manifests.value],
    settleMillis: durationMillis(raw['settle-timeout'] ?? settleTimeoutDefault),
    versions: catalog.versions,
    images: readImageSources(raw.images ?? [], directory),
    ...(dump && { dump: { ...dump, manifestCount: first.length } }),
    usesAccessControl: mentionsAccessControl([
      raw.timeline,
      raw.expect,
      catalog.versions.map(({ object }) => object),
    ]),
    guests,
    notices: [
      ...(cluster.controlPlane === 'lean' ? [leanNotice] : []),
      ...(dump?.notices ?? []),
      ...catalog.notices,
      ...(measured?.notices ?? []),
      ...(policy?.notices ?? []),
      ...rates.flatMap((rate) => rate?.notice ?? []),
      ...[...ineffectiveSettings(raw, scope)].map(
        ([path, reason]) => `${file}:${lineAt(path)}: ${formatPath(path)} has no effect: ${reason}`,
      ),
    ],
    gaps: [...catalog.gaps, ...catalog.idlePlans.map(idleGap)],
    ...(expect.checksEffects && { addOnGaps: modelGaps.addOnGaps() }),
    lineAt,
    extensions,
    withSteps: (steps) => {
      const { remedy: _, ...own } = raw;
      const longer = { ...own, timeline: [...(raw.timeline ?? []), ...steps] } as RawScenario;
      // The programs have been built already, and the result is never run.
      const built = () => must(guests[0]).load;
      const content: unknown = JSON.parse(JSON.stringify(longer));
      return readContent(content, () => 1, file, readFile, loadPolicy, built, loadExtension, unused && []);
    },
    workload: {
      ...raw.workload,
      ...(raw.workload?.service && {
        service: raw.workload.service.map((target) => withDefaultDelays(target, catalog.versions)),
      }),
    },
    givenClients: raw.workload?.service ?? [],
    rates,
    karpenterPools,
    timeline,
    expect,
    durationMillis: durationMillis(raw.duration),
    ...(raw.expect['internal-rules'] === false && { trustsCluster: true }),
  });
}

function documentOf(
  text: string | RawScenario,
  file: string,
): Result<{ readonly root: YamlNode; readonly value: unknown }, string> {
  // The copy drops undefined fields, and shares no object with another run.
  if (typeof text !== 'string')
    return ok({ root: { shape: 'mapping', line: 1, entries: [] }, value: JSON.parse(JSON.stringify(text)) });
  const document = readDocument(text, 'scenario');
  const misuse =
    document.ok && !('apiVersion' in mapOf(document.value.value)) ? undefined : manifestsError(text, file);
  if (misuse !== undefined) return err(misuse);
  return document.ok ? document : err(`${file}:${document.error.line}: ${document.error.message}`);
}

/** Returns an error if the text consists of Kubernetes objects. */
function manifestsError(text: string, file: string): string | undefined {
  const documents = readDocuments(text, 'kubernetes', { onDuplicate: () => undefined });
  const [first] = documents.ok ? documents.value : [];
  const { apiVersion, kind, cluster } = mapOf(first?.value);
  if (first === undefined || apiVersion === undefined || kind === undefined || cluster !== undefined)
    return undefined;
  return isChaosMeshObject({ apiVersion: textOf(apiVersion) })
    ? `${file}:${first.line}: this is a Chaos Mesh experiment, not a scenario; run it on your application with \`drydock sim test MANIFESTS ${file}\`, or in a scenario's \`chaos\` step`
    : `${file}:${first.line}: these are Kubernetes manifests, not a scenario; test them with \`drydock sim test ${file}\``;
}

/** Formats a scenario's errors, one per line, truncating a long list. */
export function formatErrors(errors: readonly string[]): string {
  const more = errors.length - errorsShownMax;
  return [...errors.slice(0, errorsShownMax), ...(more > 0 ? [`and ${more} more`] : [])].join('\n');
}

function checkWorkloads({ cluster, workload }: RawScenario, extensions: Extensions, report: Report): void {
  for (const { at, problem } of validateWorkloads(workload ?? {}, extensions.workloads))
    report(['workload', ...at], problem);
  for (const name of ['api', 'secrets'] as const) {
    if (workload?.[name] !== undefined && cluster.store !== undefined)
      report(['workload', name], ' requires API servers; set `servers: 3` and `agents: 0` in cluster');
  }
  if (workload?.membership !== undefined && (cluster.spares ?? 0) === 0) {
    report(['workload', 'membership'], ' requires spare hosts for new members; set `spares: 1` in cluster');
  }
}

function checkReplacedScheduler({ cluster, controllers = [] }: RawScenario, report: Report): void {
  const guest = controllers.find(({ replaces }) => replaces?.includes('scheduler'));
  for (const key of ['policy', 'placement'] as const) {
    if (guest !== undefined && cluster[key] !== undefined)
      report(
        ['cluster', key],
        ` configures drydock's scheduler, which controller ${guest.name} replaces; remove one`,
      );
  }
}

function checkSuspicion({ cluster, controllers = [] }: RawScenario, report: Report): void {
  for (const key of ['suspicion', 'shared-hosts', 'api-server', 'leader-election'] as const)
    if (key in cluster && cluster.store !== undefined)
      report(['cluster', key], ' requires servers and agents; set `servers: 3` and `agents: 3` in cluster');
  if (cluster.suspicion !== true) return;
  if (cluster.provider === 'managed' || controllers.some(({ replaces }) => replaces !== undefined))
    report(
      ['cluster', 'suspicion'],
      " requires drydock's own components, which `provider: managed` and `replaces` rule out; remove one",
    );
}

function readDump(raw: RawScenario, files: ManifestFiles, report: Report): DumpedCluster | undefined {
  const { dump, store } = raw.cluster;
  if (dump === undefined) return undefined;
  if (store !== undefined)
    report(['cluster', 'dump'], ' requires API servers; replace `store` with `servers`');
  if (raw['stand-ins'] === false) report(['stand-ins'], ' is false, but cluster.dump needs them; remove it');
  const read = readDumpedCluster(dump, files);
  if (!read.ok) report(['cluster', 'dump'], `: ${read.error}`);
  return read.ok ? read.value : undefined;
}

function addDump(
  { file, objects, gaps }: DumpedCluster,
  catalog: ObjectCatalog,
  report: Report,
): readonly Manifest[] {
  const added = catalog.add([{ item: { file }, locate: () => file, objects }]);
  const unsimulated = catalog.unsimulated.filter(({ isMinor }) => isMinor !== true);
  for (const gap of [...gaps, ...unsimulated.map(unsimulatedGap)]) catalog.gaps.add(gap);
  for (const { location, kind, name, message } of catalog.report.findings)
    catalog.gaps.add({ location, id: `${kind} ${name} is not deployed`, subject: message });
  if (!added.ok) report(['cluster', 'dump'], `: ${added.error[0]!.text}`);
  return added.ok ? added.value : [];
}

function readPolicy(
  { cluster: { policy, store }, modes = [] }: RawScenario,
  loadPolicy: LoadScenarioPolicy | undefined,
  report: Report,
): ScenarioPolicy | undefined {
  if (policy === undefined) return undefined;
  if (store !== undefined) {
    report(['cluster', 'policy'], ' requires a scheduler; set `servers: 3` and `agents: 2` in cluster');
    return undefined;
  }
  if (isInlinePolicy(policy) && modes.includes('real'))
    report(['cluster', 'policy'], ' is inline, which real processes do not support; move it to a file');
  try {
    return must(loadPolicy, 'a scenario with a policy needs a loader')(policy);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    report(['cluster', 'policy'], `: ${error.message}`);
    return undefined;
  }
}

function validateCluster({ store, servers, agents, provider, placement }: RawCluster): string | undefined {
  if (store !== undefined && (provider ?? placement) !== undefined)
    return 'is only a store, which has no provider or placement; set `servers: 1` and `agents: 3` instead';
  if (store === undefined && servers === undefined)
    return 'has no hosts; set `store: 3` for a store-only cluster, or `servers: 3` and `agents: 2`, or `dump: FILE`';
  if (store !== undefined && (servers !== undefined || agents !== undefined))
    return 'sets `store` (a store-only cluster) together with servers or agents; remove one';
  return store === undefined && agents === undefined
    ? 'is missing agents; set `agents: 2`, or `agents: 0`'
    : undefined;
}

function buildCluster(
  raw: RawCluster,
  dump: DumpedCluster | undefined,
  report: Report,
): Omit<ScenarioCluster, 'behaviours'> {
  const serverZones = readServerZones(
    raw.store ?? raw.servers!,
    report,
    'store' in raw ? 'store' : 'servers',
  );
  const pools = readPools(raw.pools ?? [], report);
  const nodes = [
    ...readNodeGroups(raw.agents ?? 0, report),
    ...pools.flatMap(firstNodesOf),
    ...(dump?.nodes ?? []),
  ];
  const shipped = timingOf[raw.timing === 'fast' ? 'fast' : 'default'].store;
  const { 'leader-election': election, 'api-server': apiServer } = raw;
  const timing = (raw.timing ?? defaults.timing) === 'default' ? 'default' : 'fast';
  const retentionMillis = millisOf(raw['auto-compaction']) ?? 0;
  return {
    controlPlane: raw['control-plane'] ?? 'full',
    provider: raw.provider,
    placement: raw.placement,
    servers: serverZones.length,
    serverZones,
    given: raw,
    encryptsSecrets: raw['secrets-encryption'] ?? false,
    limits: raw.limits,
    spares: raw.spares ?? 0,
    agents: raw.agents === undefined ? undefined : nodes.length,
    nodes,
    pools,
    timing,
    leaderElection: election && readLeaderElection(election, timingOf[timing].leaderElection, report),
    apiCapacity: apiServer && readApiCapacity(apiServer, report),
    hasDefaultRaftTiming: shipped === timingOf.default.store && !setsRaftTiming(raw.raft),
    latencyOf: readLatency(raw.latency, { serverZones, nodes, pools }, report),
    release: raw.release ?? 'newer',
    settings: {
      ...readRaft(raw.raft ?? {}, shipped, report),
      ...storeOptionsOf(raw),
      ...(retentionMillis > 0 && { autoCompaction: { mode: 'periodic', retentionMillis } }),
    },
  };
}

function millisOf(duration: string | undefined): number | undefined {
  return duration === undefined ? undefined : durationMillis(duration);
}
