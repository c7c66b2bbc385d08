/**
 * The parts of /proc and /sys that a container without privileges can only read, or cannot see at all. The
 * lists are the kubelet's defaults, and both runtimes apply them.
 */
export const kernelPaths = {
  readonlyPaths: ['bus', 'fs', 'irq', 'sys', 'sysrq-trigger'].map((name) => `/proc/${name}`),
  maskedPaths: [
    ...'acpi asound interrupts kcore keys latency_stats sched_debug scsi timer_list timer_stats'
      .split(' ')
      .map((name) => `/proc/${name}`),
    '/sys/firmware',
    '/sys/devices/virtual/powercap',
  ],
};
