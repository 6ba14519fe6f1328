# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'as planned: dtr.login runs, but was done in the plan':
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.managers ["m1"]; apply; stop d3 docker; set ucp.managers ["m3","m4","m5"]'
'no wait in vain: rollback waits five minutes or more and fails at undo':
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; next-run fails 2 1; apply; storage-down; stop-replica d1; rollback'
'refusal: a permitted edit has to be taken back: status reports RB0840 and RB1120':
  - 'volumes: set swarm.managers ["m1"]; apply --prune; backup create; set swarm.managers ["m1","m2","m3"]; apply; days-pass 1; delete-volume w2 store_uploads; backup create; restore --volume store_uploads; set swarm.managers ["m1"]; apply --prune; set hosts.m3 "198.51.100.99"; replace-disk m1'
'refusal: a permitted edit has to be taken back: status reports RB1442 and RB1445, and repair fails at swarm.join':
  - 'volumes: backup create; set stacks.store.variables.ORDERS_ON "node.role == worker"; lose-all-hosts; stop-engines; power-off m1; follow-advice; power-cut; set stacks.store.variables.UPLOADS_ON "node.role == worker"; set swarm.workers ["w2","w3"]; replace-disk w2; stop-engines; replace-disk w3; next-run fails 24 0; follow-advice'
'screen: status names site-rejoin, which is not in next':
  - 'dtr-ha: power-off d2; follow-advice; power-off m3; follow-advice; stop-engines; power-on d2; power-off m1; power-on m3; stop-replica d1; follow-advice'
'served: the plan did not say that restore.swarm interrupts the rows of a volume':
  - 'volumes: set swarm.managers ["m1"]; set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; backup create; apply --prune; backup create; restore --volume store_uploads --to w1; replace-disk m1'
  - 'volumes: set swarm.managers ["m1"]; follow-advice; next-run ctrl-c 7 0; apply --prune; backup create; set swarm.nodes.w1.availability "active"; next-run second-operator 24 6; set stacks.store.volumes.uploads.stop true; next-run controller-lost 4 11; set swarm.nodes.w1.availability "drain"; backup create; backup create; power-off w2; delete-volume w2 store_orders; set swarm.nodes.w1.availability "active"; apply; set stacks.store.variables.TAG "16"; reboot w1; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; replace-disk m1; days-pass 40; next-run host-dies 0 1; reschedule w3 store_uploads; delete-volume w2 store_uploads'
'served: the plan did not say that swarm.joinWorker interrupts the rows of a volume':
  - an upgrade leads a service back to a copy that a stale swarm has forgotten
'served: the plan did not say that ucp.joinManager interrupts the registry':
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.managers ["m1"]; apply; stop d3 docker; set ucp.managers ["m3","m4","m5"]'
'useful advice: status advises repair, which changes nothing and is refused with RB0862':
  - 'dtr-ha: set dtr.replicas.1.httpsPort 4443; apply; set loadBalancer.ucp.port 8443; apply; replace-disk d3; next-run fails 5 1; apply; drain-by-hand d2; set dtr.replicas [{"host":"d2"},{"host":"d4"},{"host":"d5"}]'
