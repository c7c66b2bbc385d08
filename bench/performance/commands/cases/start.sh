# Commands whose input has no size, so that their time is mostly the program's start.
[ "$SCALE" = 1 ] || exit 0
timed version drydock --version
timed help drydock help sim
timed completion drydock completion bash
timed addon drydock addon traefik
timed sim-list drydock sim list
timed sim-schema drydock sim schema
timed policy-list drydock policy list
timed policy-new drydock policy new pack
timed policy-check drydock policy check ./pack.ts
timed envtest drydock envtest
timed init drydock init --data-dir lab
EXIT='0|1' timed check drydock check
