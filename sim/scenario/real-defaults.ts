import { isMap, listOf } from '../../src/api/formats/json.ts';

/**
 * Adds the keys that a scenario for real runs may omit. Its commands and conditions are its expectations, and it
 * ends with its timeline.
 */
export function withRealDefaults(content: unknown, file: string): unknown {
  if (!isMap(content) || !listOf(content['modes']).includes('real')) return content;
  const [name = 'scenario'] =
    /[a-z][a-z0-9-]*/.exec(
      file
        .replace(/^.*\/|\.\w+$/g, '')
        .toLowerCase()
        .replaceAll(/[^a-z0-9]+/g, '-'),
    ) ?? [];
  const defaults = { name, cluster: { servers: 1, agents: 3 }, expect: {}, duration: '0s' };
  return { ...content, ...Object.fromEntries(Object.entries(defaults).filter(([key]) => !(key in content))) };
}
