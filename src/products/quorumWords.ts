/**
 * Display names of the three quorums on the managers, keyed by the names that plans store.
 * `npm run generate` copies this table for the user interface.
 */
export const managerQuorumWords = {
  'swarm raft': 'swarm managers',
  'UCP etcd': "UCP's settings database (etcd)",
  'UCP auth store': "UCP's user database",
}
