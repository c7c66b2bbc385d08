import { readFileSync } from 'node:fs';

/** A recorded command. `requests` maps each normalized `METHOD PATH?QUERY` to the status of its response. */
export interface RecordedCommand {
  readonly name: string;
  readonly args: readonly string[];
  readonly requests: ReadonlyMap<string, string>;
}

/** Reads a summary of recorded commands. */
export function readRecordedCommands(file: string): readonly RecordedCommand[] {
  return readFileSync(file, 'utf8')
    .split(/^### /m)
    .slice(1)
    .flatMap((block) => {
      const [head = '', ...lines] = block.split('\n');
      const [, name, command] = /^(\S+) +`kubectl (.*)`$/.exec(head) ?? [];
      if (name === undefined || command === undefined) return [];
      const requests = lines.flatMap((line) => {
        const [, method, path, status] = /^- (\S+) (\S+) → (\S+)/.exec(line) ?? [];
        return method === undefined ? [] : [[normalizeRequest(method, path!), status!] as const];
      });
      return [{ name, args: command.split(' '), requests: new Map(requests) }];
    });
}

/** Extracts the requests and statuses from the log of a command that ran with `-v=6`. */
export function parseRequests(log: string): ReadonlyMap<string, string> {
  const lines = log.matchAll(/verb="(\S+)" url="([^"]+)" status="(\d*)/g);
  return new Map(
    [...lines].map(([, method, url, status]) => [normalizeRequest(method!, url!), status!] as const),
  );
}

/**
 * Lists the requests that only one side made or whose status differs. Discovery is ignored, because kubectl
 * caches it.
 */
export function findDifferences(
  recorded: ReadonlyMap<string, string>,
  ours: ReadonlyMap<string, string>,
): readonly string[] {
  const isDiscovery = (request: string): boolean => /^GET \/(apis?|openapi\/v[23].*)(\?|$)/.test(request);
  const differences: string[] = [];
  for (const [request, status] of recorded) {
    const ourStatus = ours.get(request);
    if (ourStatus !== status && !isDiscovery(request)) {
      differences.push(`${request}: recorded ${status}, ours ${ourStatus ?? 'not sent'}`);
    }
  }
  for (const [request, status] of ours) {
    if (!recorded.has(request) && !isDiscovery(request))
      differences.push(`${request}: not in the recording, ours ${status}`);
  }
  return differences;
}

/** Removes the host and the values that vary between runs. */
function normalizeRequest(method: string, url: string): string {
  const path = url
    .replace(/^https?:\/\/[^/]+/, '')
    .replace(/resourceVersion=\d+/, 'resourceVersion=N')
    .replace(/continue=[^&]*/, 'continue=T')
    .replace(/timeoutSeconds=\d+/, 'timeoutSeconds=N')
    // kubectl orders the terms randomly, because it iterates over a Go map.
    .replace(/fieldSelector=([^&]*)/, (_, terms: string) => {
      const sorted = terms
        .replace(/uid%3D[-0-9a-f]{36}/, 'uid%3DU')
        .split('%2C')
        .toSorted();
      return `fieldSelector=${sorted.join('%2C')}`;
    })
    .replace(/[?&]timeout=[^&]*/, '');
  return `${method} ${path}`;
}
