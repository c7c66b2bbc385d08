/** What a server loads while its store is opened: two thirds of the program. */

export { ApiServer } from '../../apiserver/api-server.ts';
export { ControllerManager } from '../../controllers/controller-manager.ts';
export { gzipIfLong } from '../../platform/os/gzip.ts';
export { checkCertificateRequest } from '../../platform/os/os-certificate-request.ts';
export { Scheduler } from '../../scheduler/scheduler.ts';
export { clusterFirstObjects } from '../../cluster/server/bootstrap-objects.ts';
export { becomeVoter } from '../../cluster/join/learner-promotion.ts';
export { withHttp2 } from '../../cluster/http2.ts';
export { openServerTrust } from '../pki/server-trust.ts';
