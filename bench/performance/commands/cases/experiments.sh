# Comparisons of policies, on public traces.
openb=$(data openb)
trace=openb:$openb,first=$((500 * SCALE))
timed bench-compare drydock bench compare --jobs 1 --seeds 1..5 --policies fcfs,easy \
  --trace "swf:$(data swf/NASA-iPSC-1993-3.1-cln.swf.zip),window=$((500 * SCALE))"
timed bench-whatif drydock bench whatif --trace "$trace" --policies fgd --at 200 --swap best-fit
cat >experiment.yaml <<END
traces: ['$trace']
policies: [best-fit, fgd]
seeds: 1..2
END
timed bench-sweep drydock bench sweep experiment.yaml --jobs 1 --out sweep
timed bench-fgd drydock bench fgd --trace "$openb" --policies best-fit --seeds "1..$SCALE"
