import type { Subresource } from '../../api/meta/resource.ts';
import type { HttpResponse } from '../../platform/http.ts';
import type { ResourceCall } from '../requests/resource-call.ts';

/**
 * subresources/: what hangs below an object (`pods/log`). One file and one line here for each.
 *
 * Boundary: a handler sees its call: the request, its object's registry, and how answers are written. The verb is one that the
 * subresource has.
 */
export type SubresourceHandler = (call: ResourceCall, subresource: Subresource) => Promise<HttpResponse>;
