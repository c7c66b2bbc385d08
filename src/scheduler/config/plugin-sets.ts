import { ConfigurationError, type Plugin, type Profile } from '../framework.ts';
import { plugins } from '../plugins/registry.ts';

/**
 * The extension points of kube-scheduler. A profile can set different plugins, in a different order, at each.
 */
export const extensionPoints = [
  'multiPoint',
  'preEnqueue',
  'queueSort',
  'preFilter',
  'filter',
  'postFilter',
  'preScore',
  'score',
  'reserve',
  'permit',
  'preBind',
  'bind',
  'postBind',
  'placementGenerate',
  'placementScore',
] as const;

type ExtensionPoint = (typeof extensionPoints)[number];

/** The plugin methods that each extension point enables. PreFilter and PreScore follow Filter and Score. */
const methodsAt = {
  preEnqueue: ['preEnqueue'],
  queueSort: ['less'],
  filter: ['filter', 'preFilter'],
  postFilter: ['postFilter'],
  score: ['score', 'preScore', 'normalize', 'devices'],
  reserve: ['reserve', 'unreserve'],
  permit: ['permit'],
  preBind: ['preBind'],
  bind: ['bind'],
  postBind: ['postBind'],
} as const satisfies Partial<Record<ExtensionPoint, readonly (keyof Plugin)[]>>;

type ConfigurablePoint = keyof typeof methodsAt;

interface NamedPlugin {
  readonly name?: string;
  readonly weight?: number;
}

export interface PluginSet {
  readonly enabled?: readonly NamedPlugin[];
  /** `*` disables all default plugins. */
  readonly disabled?: readonly NamedPlugin[];
}

export type PluginSets = Readonly<Partial<Record<string, PluginSet>>>;

interface WeightedName {
  readonly name: string;
  readonly weight: number;
}

/** Plugins of kube-scheduler that drydock does not implement. Naming one is not an error. */
const unimplementedPlugins: ReadonlySet<string> = new Set([
  'DynamicResources',
  'NodeDeclaredFeatures',
  'GangScheduling',
  'TopologyPlacementGenerator',
  'PodGroupPodsCount',
]);

/** The scheduling cycle handles gangs itself, so all that remains of this plugin is that it sorts the queue. */
export const coscheduling = 'Coscheduling';

/**
 * Returns the plugins of a profile: the defaults as modified by `sets`, with one entry per extension point
 * (framework.go: expandMultiPointPlugins). `configured` holds the plugins that were given arguments.
 *
 * @throws ConfigurationError
 */
export function resolvePlugins(
  sets: PluginSets,
  configured: ReadonlyMap<string, Plugin>,
  field: string,
  warnings: Set<string>,
): Profile['plugins'] {
  for (const [point, set] of Object.entries(sets)) checkNames(set ?? {}, `${field}.${point}`, warnings);
  const defaults = Object.entries(plugins).map(([name, { weight }]): WeightedName => ({ name, weight }));
  const common = mergePluginSet(defaults, sets['multiPoint'] ?? {});
  const created = new Map<string, Plugin>();
  const pluginNamed = (name: string): Plugin => {
    const plugin = configured.get(name) ?? created.get(name) ?? plugins[name as keyof typeof plugins].make();
    created.set(name, plugin);
    return plugin;
  };
  const entries: { plugin: Plugin; weight: number }[] = [];
  for (const [point, methods] of Object.entries(methodsAt)) {
    const chosen = pluginsAtPoint(common, sets[point] ?? {});
    const active = chosen.filter(({ name }) =>
      methods.some((method) => pluginNamed(name)[method] !== undefined),
    );
    checkPoint(point as ConfigurablePoint, active, `${field}.${point}`);
    for (const { name, weight } of active) {
      entries.push({ plugin: restrictTo(pluginNamed(name), methods), weight });
    }
  }
  return entries;
}

function checkNames({ enabled = [], disabled = [] }: PluginSet, field: string, warnings: Set<string>): void {
  const seen = new Set<string>();
  for (const [i, { name = '' }] of enabled.entries()) {
    const path = `${field}.enabled[${i}].name`;
    if (seen.has(name)) throw new ConfigurationError(path, `duplicate plugin ${name}`);
    seen.add(name);
    if (unimplementedPlugins.has(name)) warnings.add(`${name} has no effect: the plugin is not implemented`);
    else if (name === coscheduling)
      warnings.add(
        `${name} sorts as PrioritySort does: gangs are always scheduled together, on a cluster by the labels pod-group.scheduling.sigs.k8s.io/name and min-available`,
      );
    else if (!Object.hasOwn(plugins, name)) {
      throw new ConfigurationError(
        path,
        `unknown plugin ${name}: expected one of ${Object.keys(plugins).join(', ')}`,
      );
    }
  }
  for (const [i, { name = '' }] of disabled.entries()) {
    if (name === coscheduling) {
      warnings.add(`disabling ${name} has no effect: gangs are always scheduled together`);
      continue;
    }
    if (name === '*' || unimplementedPlugins.has(name) || Object.hasOwn(plugins, name)) continue;
    throw new ConfigurationError(`${field}.disabled[${i}].name`, `unknown plugin ${name}`);
  }
}

/**
 * Applies `set` to the defaults. A default that is enabled again keeps its position and takes the new weight.
 */
function mergePluginSet(defaults: readonly WeightedName[], set: PluginSet): readonly WeightedName[] {
  const enabled = enabledPlugins(set);
  const kept = defaults
    .filter(({ name }) => !isDisabled(set, name))
    .map((each) => enabled.find(({ name }) => name === each.name) ?? each);
  return [...kept, ...enabled.filter((each) => !kept.includes(each))];
}

/**
 * Orders the plugins at one point: overrides of multiPoint plugins, the other multiPoint plugins, then the
 * rest.
 */
function pluginsAtPoint(common: readonly WeightedName[], set: PluginSet): readonly WeightedName[] {
  const enabled = enabledPlugins(set);
  const isCommon = ({ name }: WeightedName): boolean => common.some((each) => each.name === name);
  return [
    ...enabled.filter(isCommon),
    ...common.filter(({ name }) => !isDisabled(set, name) && !enabled.some((each) => each.name === name)),
    ...enabled.filter((each) => !isCommon(each)),
  ];
}

function enabledPlugins({ enabled = [] }: PluginSet): readonly WeightedName[] {
  return enabled
    .filter(({ name = '' }) => !unimplementedPlugins.has(name))
    .map(({ name = '', weight = 0 }) => ({
      name: name === coscheduling ? 'PrioritySort' : name,
      weight: weight === 0 ? 1 : weight,
    }))
    .filter(({ name }, i, all) => all.findIndex((each) => each.name === name) === i);
}

function isDisabled({ disabled = [] }: PluginSet, plugin: string): boolean {
  return disabled.some(({ name }) => name === '*' || name === plugin);
}

function checkPoint(point: ConfigurablePoint, active: readonly WeightedName[], field: string): void {
  if (point === 'queueSort' && active.length !== 1) {
    throw new ConfigurationError(field, `exactly one plugin must sort the queue, not ${active.length}`);
  }
  if (point === 'bind' && active.length === 0)
    throw new ConfigurationError(field, 'at least one plugin must bind');
}

/** Returns the plugin with only some of its methods. */
export function restrictTo(plugin: Plugin, methods: readonly (keyof Plugin)[]): Plugin {
  const { name, uses, reads, helps, olderScore } = plugin;
  const boundMethods = methods
    .filter((method) => plugin[method] !== undefined)
    // Bind the method, because it may use `this`.
    .map((method) => [method, (plugin[method] as (...args: unknown[]) => unknown).bind(plugin)]);
  return {
    name,
    ...(uses === undefined ? {} : { uses }),
    ...(reads === undefined ? {} : { reads }),
    ...(helps === undefined ? {} : { helps: helps.bind(plugin) }),
    ...(olderScore !== undefined && methods.includes('score') && { olderScore }),
    ...Object.fromEntries(boundMethods),
  } as Plugin;
}
