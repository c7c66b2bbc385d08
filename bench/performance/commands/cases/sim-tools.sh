# A store that loses two leaders under load. Its bound is too tight, so that there is a failure to shrink.
cat >outage.yaml <<END
name: outage
cluster: {store: 3}
workload: {kv: {clients: 3, keys: 3}}
timeline:
  - {at: 5s, cut: leader}
  - {at: 9s, crash: leader, as: crashed}
  - {at: 15s, restart: crashed}
  - {at: 16s, heal: all}
expect: {always: [linearizable], bounds: {write-gap: 100ms}}
duration: $((30 * SCALE))s
END
sed '/^expect/s/, bounds.*/}/' outage.yaml >sound.yaml
timed sim-store drydock sim sound.yaml
timed sim-seeds drydock sim leader-crash --seeds "1..$SCALE" --jobs 1
timed sim-replay drydock sim replay sound.yaml --seed 1 --from 9s
timed sim-view drydock sim view sound.yaml
timed sim-history drydock sim history sound.yaml --seed 1
timed sim-shrink drydock sim shrink outage.yaml --seed 1
