/** What is built on the core. The layer test keeps the core from importing it, and the release check relies on that. */

interface Feature {
  readonly directory: string;
  /** The prefixes of the paths of its commands. */
  readonly commands: readonly string[];
  /** Matches the text of a test that reaches it through the built package. */
  readonly mention: RegExp;
}

const simCommand = /(?<![\w/-])sim(?![\w/-])/;
const testCommand = 'src/cli/commands/sim/test/';

export const features = {
  application: { directory: 'sim/application', commands: [testCommand], mention: simCommand },
  'controller-test': { directory: 'sim/controller-test', commands: [testCommand], mention: simCommand },
  swarm: { directory: 'sim/swarm', commands: [], mention: simCommand },
  envtest: {
    directory: 'sim/envtest',
    commands: ['src/cli/commands/envtest.ts'],
    mention: /envtest|\/testing\b/,
  },
  plan: {
    directory: 'bench/plan',
    commands: ['src/cli/commands/bench/plan.ts'],
    mention: /(?<![\w/-])bench(?![\w/-])|scheduling[/-]api|drydock\/scheduling/,
  },
} satisfies Record<string, Feature>;

export type FeatureName = keyof typeof features;
export const featureNames = Object.keys(features) as FeatureName[];

/** Returns the features that a file belongs to. A file of the core has none. */
export function featuresOf(path: string): FeatureName[] {
  return featureNames.filter((name) =>
    [`${features[name].directory}/`, ...features[name].commands].some((prefix) => path.startsWith(prefix)),
  );
}
