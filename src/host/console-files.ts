import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { style } from '../console/style.ts';
import type { HttpResponse } from '../platform/http.ts';
import { UserError } from '../base/user-error.ts';
import { packageDirectory } from './program.ts';

export const consolePath = '/console/';

/** Content Security Policy: the page runs only scripts from this server and connects only to this server. */
const contentSecurityPolicy =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

const page = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<link rel="stylesheet" href="style.css">
<title>drydock</title>
<script src="page.js" defer></script>
</head>
<body><noscript>The console requires JavaScript.</noscript></body>
</html>
`;

/**
 * Returns the web console's static files by URL path. They contain no cluster data, so the API server serves
 * them without authentication.
 *
 * @throws UserError if the console has not been built
 */
export function consoleFiles(): ReadonlyMap<string, HttpResponse> {
  const path = join(packageDirectory, 'dist/console/page.js');
  let script: string;
  try {
    script = readFileSync(path, 'utf8');
  } catch (error) {
    throw new UserError(`${path} is missing: run npm run build`, { cause: error });
  }
  return new Map([
    [consolePath.slice(0, -1), { status: 301, headers: { location: consolePath }, body: new Uint8Array(0) }],
    [consolePath, file('text/html', page)],
    [`${consolePath}page.js`, file('text/javascript', script)],
    [`${consolePath}style.css`, file('text/css', style)],
  ]);
}

function file(type: string, text: string): HttpResponse {
  const headers = {
    'content-type': `${type}; charset=utf-8`,
    'content-security-policy': contentSecurityPolicy,
    'x-content-type-options': 'nosniff',
    'referrer-policy': 'no-referrer',
    'cross-origin-opener-policy': 'same-origin',
  };
  return { status: 200, headers, body: new TextEncoder().encode(text) };
}
