import { badRequest } from '../../api/meta/errors.ts';

/** An int64 parameter, rounded if it is beyond 2^53; undefined if absent. @throws ApiError BadRequest */
export function integerParameter(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  const problem = `strconv.ParseInt: parsing ${JSON.stringify(text)}`;
  if (!/^[+-]?\d+$/.test(text)) throw badRequest(`${problem}: invalid syntax`);
  if (Math.abs(Number(text)) > 2 ** 63) throw badRequest(`${problem}: value out of range`);
  return Number(text);
}
