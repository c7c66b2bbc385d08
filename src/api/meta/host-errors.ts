/** The lasting errors of servers and nodes, as `drydock status` and the console receive them. */

import { isMap, textOf } from '../formats/json.ts';

/** The errors of the server that receives the request. */
export const serverErrorsPath = '/debug/errors';
/** The errors of all hosts, which one server collects. */
export const clusterErrorsPath = '/debug/errors/cluster';
export const kubeletErrorsPath = '/errors';

/** Nodes are not trusted to keep their own bounds. */
const errorsPerHostMax = 500;
const textLengthMax = 1000;

export interface ReportedError {
  readonly component: string;
  readonly object: string;
  readonly cause: string;
  readonly remedy: string;
  readonly ageSeconds: number;
}

export interface HostErrors {
  readonly role: 'server' | 'node';
  readonly host: string;
  readonly errors: readonly ReportedError[];
  /** Why the host could not be asked. The empty `errors` then mean nothing. */
  readonly notAsked?: string;
}

/** Interprets a host's response. With another status than 200, `text` is the cause of the failure. */
export function parseErrors(status: number, text: string): Pick<HostErrors, 'errors' | 'notAsked'> {
  if (status !== 200) return { errors: [], notAsked: text.slice(0, textLengthMax) };
  const list = parseJson(text);
  if (!Array.isArray(list) || !list.every(isMap)) return { errors: [], notAsked: 'its response is invalid' };
  const errors = list.slice(0, errorsPerHostMax).map((error) => {
    const field = (name: string): string => textOf(error[name]).slice(0, textLengthMax);
    return {
      component: field('component'),
      object: field('object'),
      cause: field('cause'),
      remedy: field('remedy'),
      ageSeconds: typeof error['ageSeconds'] === 'number' ? error['ageSeconds'] : 0,
    };
  });
  return { errors };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
