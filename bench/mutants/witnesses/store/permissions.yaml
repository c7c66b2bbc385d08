name: permissions
about: An administrator grants and revokes permissions while users write.
cluster: {store: 1}
workload: {auth: {users: 3}}
expect: {always: [auth-rules]}
duration: 10s
