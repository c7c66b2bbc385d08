import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { parseUrl } from '../formats/url.ts';

/**
 * Defaults and validates the `clientConfig` of an admission or conversion webhook, which is a URL or a
 * Service.
 */

const portMax = 65_535;

/** Returns `hook` with the Service port in its `clientConfig` defaulted to 443. */
export function withServicePort(hook: JsonMap): JsonMap {
  const client = mapOf(hook['clientConfig']);
  const { service } = client;
  return isMap(service) ? { ...hook, clientConfig: { ...client, service: { port: 443, ...service } } } : hook;
}

export function checkClientConfig({ url, service }: JsonMap, path: string, errors: FieldErrors): void {
  if ((url === undefined) === (service === undefined)) {
    errors.required(path, 'exactly one of url or service is required');
  } else if (url === undefined) checkService(mapOf(service), `${path}.service`, errors);
  else checkUrl(textOf(url), `${path}.url`, errors);
}

function checkUrl(text: string, field: string, errors: FieldErrors): void {
  const form = '; desired format: https://host[/path]';
  const [address = '', fragment = ''] = text.split(/#(.*)/s);
  // A URL without a scheme is parsed as a path.
  const parsed = parseUrl(address.includes(':') ? address : `/${address}`);
  if (!parsed.ok) {
    const detail = `url must be a valid URL: parse ${JSON.stringify(text)}: ${parsed.error}${form}`;
    return errors.required(field, detail);
  }
  const { scheme, host, query } = parsed.value;
  const user = /^[^/]*\/\/([^/]*)@/.exec(address)?.[1];
  if (scheme !== 'https') errors.invalid(field, `'https' is the only allowed URL scheme${form}`, scheme);
  if (host === '') errors.invalid(field, `host must be specified${form}`, '');
  if (user !== undefined) errors.invalid(field, 'user information is not permitted in the URL', user);
  if (fragment !== '') errors.invalid(field, 'fragments are not permitted in the URL', fragment);
  if (query !== '') errors.invalid(field, 'query parameters are not permitted in the URL', query);
}

function checkService({ name, namespace, path, port }: JsonMap, at: string, errors: FieldErrors): void {
  if (textOf(name) === '') errors.required(`${at}.name`);
  if (textOf(namespace) === '') errors.required(`${at}.namespace`);
  if (Number(port) < 1 || Number(port) > portMax) {
    errors.invalid(`${at}.port`, `port is not valid: must be between 1 and ${portMax}, inclusive`, port);
  }
  const text = textOf(path);
  const field = `${at}.path`;
  if (text === '' || text === '/') return;
  if (text === '//') return errors.invalid(field, 'segment[0] may not be empty', text);
  if (!text.startsWith('/')) errors.invalid(field, "must start with a '/'", text);
  for (const [index, step] of text.slice(1).replace(/\/$/, '').split('/').entries()) {
    if (step === '') errors.invalid(field, `segment[${index}] may not be empty`, text);
    else {
      const problems = dnsSubdomainProblems(step).map((problem) => `segment[${index}]: ${problem}`);
      errors.problems(field, text, problems);
    }
  }
}
