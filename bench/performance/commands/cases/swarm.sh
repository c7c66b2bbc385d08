# A seed generates another scenario in each release, which evens out only over hundreds of seeds. Stores and clusters
# are too slow for that, so both builds run the baseline's scenarios. The figure is the median, because the timing of a
# run decides whether it settles in seconds or in five simulated minutes.
[ "$SCALE" = 1 ] || exit 0
timed swarm-components drydock sim --swarm --scope component --seeds 1..300 --jobs 1
for scope in store cluster; do
  for seed in {1..15}; do
    "$BASELINE" sim --swarm --scope "$scope" --seed "$seed" --print >scenario.yaml
    timed "swarm-$scope" drydock sim scenario.yaml --seed "$seed" --fail-on-gaps none
  done
done
