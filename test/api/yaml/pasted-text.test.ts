import { expect, it } from 'vitest';

import { readDocument } from '../../../src/api/yaml/document.ts';

it.each([
  ['```yaml\na: 1\n```\n', 'a Markdown fence'],
  ['a:\u00a01\nb: 2\n', 'a no-break space'],
  ['a: "x:\u00a0y"\nb: 2\nc: 3\nd: [4\n', 'unclosed ['],
])('names the cause of the syntax error in %j', (text, cause) => {
  expect(readDocument(text, 'core').error.message).toContain(`not valid YAML (${cause})`);
});
