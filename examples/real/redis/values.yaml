image: redis:1
# A primary rejects writes unless this many replicas have responded within the last second or two.
minReplicas: 0
