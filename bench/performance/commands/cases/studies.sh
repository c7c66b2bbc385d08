# Commands whose workloads are fixed.
[ "$SCALE" = 1 ] || exit 0
timed bench-reproduce drydock bench reproduce rlscheduler --data "$(data queueing/rlscheduler)"
timed bench-perf drydock bench perf --quick --workloads SchedulingBasic --setups core,control-plane
drydock policy new mine
drydock policy new other --kind python-placement
timed bench-suite drydock bench suite --jobs 1
timed bench-suite-typescript drydock bench suite --jobs 1 --policies kube-default+./mine.ts
timed bench-suite-python drydock bench suite --jobs 1 --policies kube-default+./other.py
