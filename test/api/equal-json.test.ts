import { expect, it } from 'vitest';

import { equalJson } from '../../src/api/formats/json.ts';

it.each([
  ['{"a":1,"b":[2,{"c":null}]}', '{"a":1,"b":[2,{"c":null}]}', true],
  ['{"a":1,"b":2}', '{"b":2,"a":1}', true],
  ['{"a":1,"b":2}', '{"b":1,"a":2}', false],
  ['{"a":1}', '{"a":1,"b":2}', false],
  ['{"a":1,"b":2}', '{"a":1,"c":2}', false],
  ['{"__proto__":{}}', '{"a":{}}', false],
  ['{"0":1}', '[1]', false],
  ['{}', 'null', false],
])('compares %s and %s as %s in both directions', (first, second, isEqual) => {
  const [a, b] = [JSON.parse(first), JSON.parse(second)];
  expect([equalJson(a, b), equalJson(b, a)]).toEqual([isEqual, isEqual]);
});
