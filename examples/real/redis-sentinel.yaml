about: A primary that is cut off keeps acknowledging writes, and discards them when it returns as a replica.
modes: [real]
images: [redis.tar] # ./build-image redis redis-server
objects: [{file: redis}]
workload:
  set:
    - in: {pods: {app: redis}}
      add: |
        primary=$(redis-cli -p 26379 sentinel get-master-addr-by-name main | sed 1!d)
        redis-cli -e -h "$primary" sadd s "$VALUE"
      read: |
        primary=$(redis-cli -p 26379 sentinel get-master-addr-by-name main | sed 1!d)
        redis-cli -e -h "$primary" smembers s
timeline:
  - {at: 3s, cut: {pod: redis-0}}
  - {at: +12s, heal: all}
remedy:
  about: A client accepts a write only when a replica has it too.
  workload:
    set:
      - $match: 1
        add: |
          primary=$(redis-cli -p 26379 sentinel get-master-addr-by-name main | sed 1!d)
          printf 'sadd s %s\nwait 1 1000\n' "$VALUE" | redis-cli -h "$primary" | paste -s -d ' ' | grep -x '1 [12]'
