# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'exit code: drill run ends with 18 on an undamaged cluster':
  - 'dtr-ha: next-run host-dies 0 0; set ucp.version "3.2.7"; stop-replica d2; set docker.install.packages ["docker-ee=5:19.03.15~3-0~ubuntu-bionic"]; stop m1 apt-daily-upgrade.timer; delete-file w1 /etc/apt/sources.list.d/runbook-docker.list; follow-advice; next-run killed 17 0; set ucp.managers ["m1"]; apply --prune; power-on m2; stop-replica d2; next-run killed 0 4; apply; reboot w2; follow-advice; set ucp.version "3.2.7"; set dtr.version "2.8.2"; apply; set dtr.replicas.1.httpsPort null; follow-advice; stop-replica d1; power-cut; follow-advice; follow-advice; next-run killed 5 6; replace-disk w1; follow-advice; set stacks {}; days-pass 400; apply; follow-advice; drill ucp-manager-loss'
'refusal: a permitted edit has to be taken back: status reports RB0840 and RB1120, and repair ends with 18':
  - 'swarm-ha: set swarm.managers ["m2","m3","m4"]; follow-advice; backup create; own-steps 1; next-run killed 5 0; apply; set swarm.managers ["m1","m2","m3","m4","m5"]; replace-disk m2; replace-disk m3; replace-disk m4'
'served: the plan did not say that restore.swarm interrupts the rows of a volume':
  - 'volumes: set swarm.managers ["m1"]; set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; backup create; apply --prune; backup create; restore --volume store_uploads --to w1; replace-disk m1'
  - 'volumes: set swarm.managers ["m1"]; follow-advice; next-run ctrl-c 7 0; apply --prune; backup create; set swarm.nodes.w1.availability "active"; next-run second-operator 24 6; set stacks.store.volumes.uploads.stop true; next-run controller-lost 4 11; set swarm.nodes.w1.availability "drain"; backup create; backup create; power-off w2; delete-volume w2 store_orders; set swarm.nodes.w1.availability "active"; apply; set stacks.store.variables.TAG "16"; reboot w1; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; replace-disk m1; days-pass 40; next-run host-dies 0 1; reschedule w3 store_uploads; delete-volume w2 store_uploads'
'useful advice: repair advises resume, which is refused':
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; lose-all-hosts; own-steps 1; power-off r3; next-run ctrl-c 2 0; follow-advice'
'useful advice: status advises repair, which changes nothing and ends with 12':
  - 'volumes: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; next-run host-dies 17 9; apply; replace-disk w2'
'way out: the advice leads nowhere: status reports RB1443, and repair ends with 12':
  - 'volumes: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; next-run host-dies 17 9; apply; replace-disk w2'
'way out: the advice leads nowhere: status reports work, and resume fails at ucp.upgrade':
  - 'dtr-ha: next-run fails 6 0; reset; follow-advice; set ucp.version "3.3.2"; stop-replica d1'
