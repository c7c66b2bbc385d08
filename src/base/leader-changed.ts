/** etcd's error for a read that an election has interrupted. The API server passes it on to its own clients. */
export const leaderChangedMessage = 'etcdserver: leader changed';
