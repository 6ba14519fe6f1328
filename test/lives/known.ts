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
  'no restore is advised that the playbook does not fit':
    'swarm-ha: set swarm.managers ["m1","m2","m4"]; apply --prune; lose-all-hosts',
  'a backup of a manager that has left is renewed':
    'swarm-ha: set swarm.managers ["m1","m2","m4"]; follow-advice; lose-all-hosts',
  'nobody waits for a leader that cannot come':
    'swarm-ha: replace-disk m2; replace-disk m3; stop-engines; apply',
  'a minority of replicas gets a short wait, and is repaired without the rebuilt hosts':
    'dtr-ha: replace-disk d2; replace-disk d3; stop-replica d1; apply',
  'DTR is not restored onto a storage without its images':
    'dtr-ha: set storage.url "nfs://198.51.100.41/export/dtr"; lose-all-hosts',
  'stopped replicas are started before the storage is compared':
    'dtr-ha: set storage.url "nfs://198.51.100.41/export/dtr"; stop-replica d2; stop-replica d3; apply',
  'the recovery of a DTR host demotes a rebuilt manager before it removes its node':
    'dtr-ha: power-off d1; follow-advice; replace-disk m2; set storage.url "nfs://198.51.100.41/export/dtr"; follow-advice',
  'the plan shows that a rebuilt node gets its labels again':
    'swarm-ha: set swarm.nodes.w1.labels.disk "hdd"; set swarm.nodes.w1.availability "drain"; apply; replace-disk w1; apply',
  'a failed run of an edited playbook releases the host that was down':
    'swarm-ha: next-run host-dies 2 7; stop m2 docker; follow-advice; set backup.keep 1',
  'no backup is planned while the engines are stopped':
    'dtr-ha: next-run killed 1 0; backup create; stop-engines; set backup.keep 1',
  'nobody waits for a replica that was given up':
    'dtr-ha: power-off d2; follow-advice; stop-replica d3; power-on d2; apply',
}
