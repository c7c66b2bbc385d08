name: fence-marks-later-boot
component: fencing
settings: {nodes: 6}
timeline: [{at: 3555ms, host: [2, lose]}, {at: 4439ms, host: [2, reboot]}, {at: 4605ms, host: [2, lose]}]
duration: 30000ms
