/**
 * Decides whether a run exercises a setting on a client's path that is not simulated. It knows what kind of effect a
 * setting has from the words in its name, and has no model of any controller.
 *
 * Invariant: a setting that the run does not exercise is assumed to suit the client, so it is still a gap if it changes.
 */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { parseDurationMillis } from '../../../src/base/duration.ts';

/** What happened in a run, as far as a setting can react to it. */
export interface Exercise {
  /** Whether a client has a `rate`. */
  readonly hasLoad: boolean;
  readonly hasFailures: boolean;
  /** Whether a request failed, or the endpoints of a Service on the path changed. */
  readonly isDisturbed: boolean;
  /** Whether the user has stated how late the route learns of changed endpoints. */
  readonly statesDelay: boolean;
  readonly slowestMillis: number;
  /** The names of all Services whose endpoints changed. */
  readonly changedServices: ReadonlySet<string>;
}

export interface Setting {
  /** The path of a field, or `the annotation KEY`. */
  readonly name: string;
  /** Returns how to close the gap, or undefined if the run does not exercise the setting. */
  remedyAfter(run: Exercise): string | undefined;
}

interface Effect {
  readonly words: RegExp;
  /** `text` has the setting's name and value. */
  isExercised(run: Exercise, text: string): boolean;
  /** The default is `generalRemedy`. */
  readonly remedy?: string;
}

export const generalRemedy = 'accept this gap if it cannot change the result, or run with `--real`';

/** The first entry whose words occur in a setting applies. */
const effects: readonly Effect[] = [
  {
    // Another backend gets a share of the requests.
    words: /canary(?!=false)|service-weights|actions\..*forward/,
    isExercised: () => true,
  },
  {
    // Each request also calls another Service.
    words: /auth-url|forward.?auth/,
    isExercised: ({ changedServices }, text) =>
      valueOf(text)
        .split(/[^\w-]+/)
        .some((word) => changedServices.has(word)),
    remedy: 'add the Service that it calls to `depends-on` in `behaviours`, and accept this gap',
  },
  {
    words:
      /(?:health|probe|check).*(?:interval|period|threshold|timeout)|num-of-probe|max.?fails|fail.?timeout|service-upstream|nativelb/,
    isExercised: ({ isDisturbed, statesDelay }) => isDisturbed && !statesDelay,
    remedy: "state its effect in the client's `delay` or `health-check`",
  },
  {
    // Retries can only hide failures, unless they overload the pods.
    words: /retry|retries|next.?upstream/,
    isExercised: ({ hasLoad, hasFailures }) => hasLoad && hasFailures,
    remedy: "state its effect in the client's `retries`, and accept this gap",
  },
  {
    // All requests of one client address go to one pod.
    words: /^spec\.sessionaffinity=/,
    isExercised: ({ hasLoad, isDisturbed }) => hasLoad || isDisturbed,
  },
  {
    // These limit the load, or distribute it unevenly.
    words:
      /limit.?(?:rp[sm]|conn|req)|rate.?limit|max.?conn|in.?flight|circuit.?break|affinity|sticky|stickiness(?!.*=false)|persistence|hash|slow.?start|load.?balanc(?:e=|ing.algorithm)/,
    isExercised: ({ hasLoad }) => hasLoad,
  },
  {
    words: /(?<!keep.?alive.)timeout|deregistration.?delay/,
    isExercised: ({ slowestMillis }, text) => slowestMillis > limitMillisOf(text),
    remedy: "state its effect in the client's `timeout`, and accept this gap",
  },
];

/** The value of such an annotation is a list of further settings. */
const listAnnotation = /attributes$|snippets?$|middlewares$|\/actions\./;
/** These filters change a request or its response, but not who responds. */
const editingFilters = new Set(['RequestHeaderModifier', 'ResponseHeaderModifier', 'URLRewrite', 'CORS']);
/** These configure a controller, like an annotation without a known effect. */
const configuringFields = /^spec\.(?:parameters|infrastructure|tls|listeners\.tls\.options)$/;

export function annotationSetting(key: string, value: string): Setting {
  const name = key.slice(key.indexOf('/') + 1);
  const texts = listAnnotation.test(key)
    ? value.split(/[,;\n]/).map((part) => `${name} ${part}`)
    : [`${name}=${value}`];
  // Other values, such as hosts and headers, may contain any word.
  const wordsOf = (text: string): string =>
    listAnnotation.test(key) || value === 'false' ? text : `${name}=`;
  return {
    name: `the annotation ${key}`,
    remedyAfter: (run) => texts.map((text) => remedyOf(effectOf(wordsOf(text)), text, run)).find(Boolean),
  };
}

/** `values` are those that the field has anywhere in an object. Without a known effect, every run exercises it. */
export function fieldSetting(path: string, values: readonly unknown[]): Setting {
  const effect = effectOf(`${path}=`);
  const edits = (filter: unknown): boolean => editingFilters.has(textOf(mapOf(filter)['type']));
  const isInert =
    configuringFields.test(path) || (path.endsWith('.filters') && values.flatMap(listOf).every(edits));
  return {
    name: path,
    remedyAfter(run) {
      if (isInert) return undefined;
      return effect === undefined
        ? generalRemedy
        : remedyOf(effect, `${path}=${JSON.stringify(values)}`, run);
    },
  };
}

function effectOf(text: string): Effect | undefined {
  return effects.find(({ words }) => words.test(text.toLowerCase()));
}

function remedyOf(effect: Effect | undefined, text: string, run: Exercise): string | undefined {
  return effect?.isExercised(run, text) === true ? (effect.remedy ?? generalRemedy) : undefined;
}

function valueOf(text: string): string {
  return text.slice(text.search(/[= ]/) + 1);
}

/** A number without a unit is in seconds. Every response may exceed a limit that cannot be read. */
function limitMillisOf(text: string): number {
  const [, number = '0', unit = 's'] = /(\d+(?:\.\d+)?)(ms|[smh])?/.exec(valueOf(text)) ?? [];
  return parseDurationMillis(number + unit) ?? 0;
}
