/** The shortest life of each fault that lives have found, by what must hold instead. */
export const knownLives: { readonly [promise: string]: string } = {
  'a plain swarm with a fresh backup can be pruned': 'swarm-ha: set swarm.managers ["m1","m2","m4"]',
  'a refusal names the playbook in the command that it advises':
    'swarm-ha: set swarm.managers ["m1","m2","m4"]; days-pass 40; apply --prune',
  'status names the recipe for two managers that return after they were given up':
    'swarm-ha: power-off m1; power-off m2; follow-advice',
  'a lost controller is resumed from whichever host has the copy':
    'registry-ha: set registry.port 5001; next-run controller-lost 9 0; apply; replace-disk lb1',
  'a run without any copy ends with a way out':
    'steps: set vars.release 2; next-run controller-lost 2 0; apply; replace-disk w1; replace-disk w2',
  'a backup can be made before new managers have joined':
    'swarm-ha: set swarm.managers ["m1","m2","m4"]; next-run killed 1 0; backup create',
  'a broken-off backup does not wait for ever for a manager that was rebuilt':
    'swarm-ha: next-run killed 1 0; backup create; replace-disk m3',
  'no backup is restored beside managers that have left the playbook':
    'swarm-ha: set swarm.managers ["m3","m4","m5"]; replace-disk m3',
  'the managers get their quorum back before DTR is repaired':
    'dtr-ha: set ucp.managers ["m1"]; stop-engines; replace-disk d2',
  'a backup reaches a replica on the port that it has now':
    'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run killed 6 6; stop-replica d1; backup create',
  'no backup is planned through a stopped replica':
    'dtr-ha: next-run killed 6 6; backup create; stop-replica d1; stop-replica d3',
  "no manager joins while UCP's certificate lacks its address":
    'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.managers ["m1","m2","m3","m4","m5"]',
}
