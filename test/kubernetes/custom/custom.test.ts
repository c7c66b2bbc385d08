import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { definition, definitions, odd, odds, version } from '../../apiserver/custom-resources/odd-kind.ts';
import { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import type { ApiResponse } from '../../e2e/apiserver-process.ts';
import { eventually } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';
import { saidOnlyBy } from '../responses/comparison.ts';
import type { Difference } from '../responses/comparison.ts';
import { fields, values } from './fields.ts';

const applying = { 'content-type': 'application/apply-patch+yaml' };
const merging = { 'content-type': 'application/merge-patch+json' };

/** What one server alone may say to a question. docs/compatibility.md tells them to users. */
const known: readonly (readonly [question: RegExp, says: RegExp])[] = [
  [/^\w+ (apply|force) .*null/, /^/],
  [/^(bare|open) (apply|force)/, /^\.metadata\.generation/],
  [/^host \w+ \[/, /^accepted|^422 /],
  // Both refuse.
  [/^host \w+ [^"]|^either (apply|force) [[{]/, /^[45]\d\d |^299 /],
  [/^/, /^500 failed to create typed patch|^422 patch: /],
];

function isExplained({ question, real, ours }: Difference): boolean {
  const rules = known.filter(([pattern]) => pattern.test(question));
  return [...real, ...ours].every((line) => rules.some(([, says]) => says.test(line)));
}

/**
 * Removes the value from the message of a failed rule. Since 1.35 the message shows the value instead of its
 * type.
 */
function withoutValuesOfRules(answer: ApiResponse): ApiResponse {
  const body = JSON.stringify(answer.body).replaceAll(/: (\\"\w+\\"|\d+)(?=: (failed rule|was ))/g, '');
  return { ...answer, body: JSON.parse(body) as ApiResponse['body'] };
}

describe(
  'a real kube-apiserver answers the same of a custom resource',
  requires('thorough', 'kubernetes'),
  () => {
    let real: ApiServerProcess;
    let ours: ApiServerProcess;

    beforeAll(async () => {
      ours = await ApiServerProcess.start();
      real = await ApiServerProcess.start({ flavour: 'kubernetes' });
      for (const server of [real, ours]) {
        await server.demand('POST', definitions, definition([version(fields)]));
        const isServed = async (): Promise<boolean> => (await server.ask('GET', odds)).status === 200;
        await eventually('the custom resource is served', 60_000, isServed);
      }
    }, 150_000);

    afterAll(() => Promise.all([real?.close(), ours?.close()]), 90_000);

    it.each(Object.keys(fields))('in the field %s', { timeout: 300_000 }, async (field) => {
      const found: Difference[] = [];
      /** Whether both have taken it. */
      const ask = async (question: string, ...how: Parameters<ApiServerProcess['ask']>): Promise<boolean> => {
        const answerOf = (server: ApiServerProcess) => server.ask(...how).then(withoutValuesOfRules);
        const [one, other] = await Promise.all([answerOf(real), answerOf(ours)]);
        found.push({
          question: `${field} ${question}`,
          real: saidOnlyBy(one, other),
          ours: saidOnlyBy(other, one),
        });
        return one.status < 300 && other.status < 300;
      };
      for (const [index, first] of values.entries()) {
        const name = `${field.toLowerCase()}-${index}`;
        const having = (value: unknown) => odd({ [field]: value }, { metadata: { name } });
        const [path, before] = [`${odds}/${name}?fieldManager=`, JSON.stringify(first)];
        await ask(`create ${before}`, 'POST', `${odds}?dryRun=All`, having(first));
        if (!(await ask(`apply ${before}`, 'PATCH', `${path}one`, having(first), applying))) continue;
        for (const second of before.includes('null') ? [] : values) {
          const [url, change] = [`${path}other&dryRun=All`, `${JSON.stringify(second)} over ${before}`];
          await ask(`merge ${change}`, 'PATCH', url, having(second), merging);
          await ask(`apply ${change}`, 'PATCH', url, having(second), applying);
          await ask(`force ${change}`, 'PATCH', `${url}&force=true`, having(second), applying);
        }
      }
      expect(found.filter((one) => !isExplained(one))).toEqual([]);
    });
  },
);
