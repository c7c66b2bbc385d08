import type { Action } from './action.ts';
import { atPoint } from './at-point.ts';
import { apply } from './apply.ts';
import { atlas } from './atlas.ts';
import { changeAddress } from './change-address.ts';
import { clock } from './clock.ts';
import { clog } from './clog.ts';
import { crashPoint } from './crash-point.ts';
import { crash } from './crash.ts';
import { cut } from './cut.ts';
import { deleteAction } from './delete.ts';
import { cordon, drain, uncordon } from './drain.ts';
import { evict } from './evict.ts';
import { expireCertificates } from './expire-certificates.ts';
import { disk } from './disk.ts';
import { copyDisk, oldDisk, swapDisks, wipe } from './disks.ts';
import { flap } from './flap.ts';
import { flushNetwork } from './flush-network.ts';
import { halfOpen } from './half-open.ts';
import { heal } from './heal.ts';
import { join } from './join.ts';
import { kill } from './kill.ts';
import { killContainers } from './kill-containers.ts';
import { mend } from './mend.ts';
import { network } from './network.ts';
import { partition } from './partition.ts';
import { patch } from './patch.ts';
import { pause } from './pause.ts';
import { informerPerturbations } from './perturb-informers.ts';
import { writePerturbations } from './perturb-writes.ts';
import { rare } from './rare.ts';
import { recreate } from './recreate.ts';
import { renew } from './renew.ts';
import { reset } from './reset.ts';
import { restart } from './restart.ts';
import { rollout } from './rollout.ts';
import { scale } from './scale.ts';
import { swizzle } from './swizzle.ts';
import { testController } from './test-controller.ts';
import { rollBack, upgrade } from './upgrade.ts';

export const perturbationActions: readonly Action[] = [...writePerturbations, ...informerPerturbations];

/** All actions that a timeline can use. */
export const actions: readonly Action[] = [
  crash,
  crashPoint,
  atPoint,
  kill,
  killContainers,
  restart,
  upgrade,
  rollBack,
  renew,
  expireCertificates,
  changeAddress,
  flushNetwork,
  join,
  pause,
  cut,
  partition,
  clog,
  swizzle,
  flap,
  network,
  reset,
  halfOpen,
  heal,
  disk,
  wipe,
  swapDisks,
  copyDisk,
  oldDisk,
  clock,
  rare,
  ...perturbationActions,
  mend,
  atlas,
  apply,
  patch,
  deleteAction,
  scale,
  rollout,
  evict,
  drain,
  cordon,
  uncordon,
  recreate,
  testController,
];
