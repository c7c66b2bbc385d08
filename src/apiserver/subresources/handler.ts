import type { Subresource } from '../../api/meta/resource.ts';
import type { HttpResponse } from '../../platform/http.ts';
import type { ResourceCall } from '../requests/resource-call.ts';

/**
 * Handles one subresource, such as `pods/log`. Each handler is one file and one line in subresources.ts.
 *
 * The call provides the request, the parent object's registry and the response helpers. The verb has already
 * been checked against those that the subresource supports.
 */
export type SubresourceHandler = (call: ResourceCall, subresource: Subresource) => Promise<HttpResponse>;
