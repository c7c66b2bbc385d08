import type { CallEvents, GrpcMethod, GrpcMethods, ServerCall } from '../../grpc/service.ts';
import { grpcCode } from '../../grpc/status.ts';
import { HealthCheckRequest, HealthCheckResponse, servingStatus } from '../proto/health.ts';
import { statusOf, streamStatusOf } from './service.ts';

const { SERVING, SERVICE_UNKNOWN } = servingStatus.values;

/** As in etcd, only the empty service name, which means the whole server, has a status. */
const wholeServer = '';

/**
 * Returns the methods of grpc.health.v1.Health, which need no authentication. A member that responds is
 * SERVING. /readyz reports on the cluster.
 */
export function healthService(): GrpcMethods {
  return new Map<string, GrpcMethod>([
    [
      '/grpc.health.v1.Health/Check',
      {
        handle(request, call) {
          try {
            const { service } = HealthCheckRequest.decode(request);
            if (service === wholeServer) call.reply(HealthCheckResponse.encode({ status: SERVING }));
            else call.fail({ code: grpcCode.notFound, message: 'unknown service' });
          } catch (error) {
            call.fail(statusOf(error));
          }
        },
      },
    ],
    ['/grpc.health.v1.Health/Watch', { open: watchHealth }],
  ]);
}

/** Sends the status once. It does not change while the connection lasts. */
function watchHealth(call: ServerCall): CallEvents {
  let requested = false;
  return {
    message(bytes) {
      // Only the first request is answered, so that a client cannot make responses pile up.
      if (requested) return;
      requested = true;
      try {
        const { service } = HealthCheckRequest.decode(bytes);
        const status = service === wholeServer ? SERVING : SERVICE_UNKNOWN;
        call.send(HealthCheckResponse.encode({ status }));
      } catch (error) {
        call.end(streamStatusOf(error));
      }
    },
    halfClosed() {},
    cancelled() {},
    drained() {},
  };
}
