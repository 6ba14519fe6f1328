/** The words on the screen for the quorums on the managers, by their stored names. `npm run generate` copies them for the views. */
export const managerQuorumWords = {
  'swarm raft': 'swarm managers',
  'UCP etcd': "UCP's settings database (etcd)",
  'UCP auth store': "UCP's user database",
}
