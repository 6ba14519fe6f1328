# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file. It keeps the comments "cause" and "only in" above a fault (README.md).
# The causes are model-labelled.
# cause: A declared service is started or extended before its dead members are removed, and so waits in vain for a quorum.
# only in: ^database
'no wait in vain: repair waits more than a minute and fails at service.add':
  - 'database: replace-disk w1; successor w2 w2; unlist w3'
# cause: A declared service is started or extended before its dead members are removed, and so waits in vain for a quorum.
# only in: ^database
'no wait in vain: repair waits more than a minute and fails at service.bootstrap':
  - 'database: stop w1 chrony; successor w2 w2; unlist w3'
  - 'database: set vars.server "1.pool.example.org"; replace-disk w1; stop w2 chrony; successor w3 w3'
  - 'database: stop w1 chrony; successor w2 w2; successor w3 w3'
  - 'database: abandon w1 w6; abandon w3 w8; follow-advice; power-on w1; power-on w3; successor w2 w7'
# cause: A declared service is started or extended before its dead members are removed, and so waits in vain for a quorum.
# only in: ^database
'once: service.add runs again after it has succeeded on undamaged hosts':
  - 'database: replace-disk w1; successor w2 w2; unlist w3'
# cause: A declared service is started or extended before its dead members are removed, and so waits in vain for a quorum.
# only in: ^database
'once: service.bootstrap runs again after it has succeeded on undamaged hosts':
  - 'database: set vars.server "1.pool.example.org"; next-run killed 6 0; apply; stop w1 chrony; stop w2 chrony; successor w3 w3'
# cause: A declared service is started or extended before its dead members are removed, and so waits in vain for a quorum.
# only in: ^database
'useful advice: repair advises apply, which is refused':
  - 'database: stop w1 chrony; successor w2 w2; successor w3 w3'
# cause: A machine that was given up is not stopped when it returns: it is sought without its jump host and user, and not at all if `apply` has replaced it.
# only in: abandon
'given up: status reports no work, but a machine that was given up runs as a node':
  - 'swarm-ha: abandon m3 m6; apply --prune'
  - status advises a restore although the archived manager has left the playbook
# cause: A machine that was given up is sought without its jump host and user, and so is not stopped when it returns.
# only in: \+awkward.*abandon
'exit code: apply ends with 0, but keepalived still runs where no address is declared':
  - 'registry-ha+awkward: abandon lb1 lb6; follow-advice; power-on lb1'
  - 'registry-ha+awkward: abandon lb2 lb7; follow-advice; power-on lb2; unlist lb1'
# cause: A machine that was given up is sought without its jump host and user, and so is not stopped when it returns.
# only in: \+awkward.*abandon
'way out: the advice leads nowhere: status reports RB0635, and apply is refused with RB0635':
  - 'registry-ha+awkward: abandon lb2 lb7; follow-advice; power-on lb2; replace-disk lb1'
# cause: A machine that was given up is sought without its jump host and user, and so is not stopped when it returns.
# only in: \+awkward.*abandon
'way out: the advice leads nowhere: status reports load balancer: 198.51.100.7':
  - 'registry-ha+awkward: abandon lb2 lb7; follow-advice; power-on lb2; power-off lb1; follow-advice'
# cause: A machine that was given up is sought without its jump host and user, and so is not stopped when it returns.
# only in: \+awkward.*abandon
'way out: the advice leads nowhere: status reports load balancer: 198.51.100.7, and apply ends with 0':
  - 'registry-ha+awkward: abandon lb2 lb7; follow-advice; power-on lb2; unlist lb1'
# cause: A machine that was given up is sought without its jump host and user, and so is not stopped when it returns.
# only in: \+awkward.*abandon
'way out: the advice leads nowhere: status reports load balancer: 198.51.100.7, and repair ends with 18':
  - 'registry-ha+awkward: abandon lb2 lb7; follow-advice; power-on lb2; stop lb1 haproxy'
# cause: A node that was given up still counts as a possible replica, so the restore of DTR is refused.
# only in: successor|unlist
'way out: the advice leads nowhere: status reports RB0806 and RB0888':
  - 'dtr-ha: successor d1 d6; successor d2 d7; successor d3 d8; lose-storage'
  - 'dtr-ha: next-run killed 4 1; power-off d2; next-run host-dies 0 2; reboot w2; stop-replica d3; apply --prune; own-steps 3; power-on lb1; apply --prune; stop-engines; drain-by-hand d2; next-run link-lost 0 1; reboot m3; successor d1 d1; power-on d2; backup create; next-run host-dies 1 3; stop-engines; wipe-replica d2; replace-disk w2; wipe-replica d3; power-off lb1; storage-full; successor d2 d6; drill dtr-replica-loss; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; successor m3 m6; replace-disk m2; successor w1 w6; set dtr.certificates {"ca":"files/ca.pem","cert":"files/dtr-cert.pem","key":"file:files/dtr-key.pem"}; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; reboot m1; power-off m1; follow-advice; set loadBalancer.address null; apply --prune; apply --prune; next-run controller-lost 0 0; storage-full; apply; power-on m1; power-on lb1; set stacks {}; repair-storage; reboot d3; stop-engines; power-on m2; next-run controller-lost 12 1; rotate UCP_ADMIN_PASSWORD; reboot w6; apply; reboot w2; set ucp.version "3.3.2"; apply; set dtr.replicas.1.httpsPort null; set storage.url "nfs://198.51.100.41/export/dtr"; power-off m2; power-off m6; power-on m2; replace-disk w6; apply --prune; apply; apply --prune; follow-advice; follow-advice; next-run second-operator 2 1; set docker.install.packages ["docker-ee=5:19.03.15~3-0~ubuntu-bionic"]; successor m2 m7; storage-down; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; stop m7 apt-daily.timer; successor m7 m8; drain-by-hand d6; follow-advice; successor d6 d7; replace-disk d1; power-off w6; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; next-run controller-lost 0 0; successor m3 m3; wipe-replica d1; rollback'
# cause: A node that was given up still counts as a possible replica, so the restore of DTR is refused.
# only in: successor|unlist
'way out: the advice leads nowhere: status reports RB0806 and RB0888, and repair ends with 18':
  - 'dtr-ha: replace-disk d1; replace-disk d2; successor d3 d8'
# cause: A resumed restore deploys the playbook's release over the restored one, as its plan has said (RB1447).
'only repairs: a repair changes the release of shop_web':
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; backup create; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; lose-all-hosts; next-run killed 24 0; follow-advice'
# cause: A service's successor cannot be added until dead members are removed, and that removal is refused in turn.
# only in: ^database.*successor
'way out: the advice leads nowhere: status reports RB0868 and RB1289 and RB1430, and apply ends with 0':
  - 'database: successor w2 w2; unlist w3'
  - 'database: stop w1 chrony; successor w2 w2; unlist w3'
# cause: A service's successor cannot be added until dead members are removed, and that removal is refused in turn.
# only in: ^database.*successor
'way out: the advice leads nowhere: status reports RB0868 and RB1289 and RB1430, and apply is refused with RB0868':
  - 'database: set vars.server "1.pool.example.org"; next-run killed 6 0; apply; stop w1 chrony; successor w2 w2; successor w3 w3'
# cause: A stopped manager is started, and `repair` waits ten minutes for a leader, although the others are empty or have successors.
# only in: stop m\d docker
'no wait in vain: repair waits five minutes or more and fails at docker.awake':
  - 'dtr-ha: stop m1 docker; replace-disk m2; successor m3 m3'
# cause: A stopped manager is started, and `repair` waits ten minutes for a leader, although the others are empty or have successors.
# only in: stop m\d docker
'no wait in vain: repair waits more than a minute and fails at docker.awake':
  - 'swarm-ha: replace-disk m1; stop m2 docker; successor m3 m3'
# cause: A stopped replica is started, and `repair` waits ten minutes for the others, which have successors.
# only in: stop d\d docker
'no wait in vain: repair waits five minutes or more and fails at dtr.awake':
  - 'dtr-ha: stop d1 docker; successor d2 d7; successor d3 d8'
# cause: A waiting removal of a service's member blocks the repair of another, and is itself refused.
# only in: ^database.*unlist
'exit code: apply is refused with RB0868 on an undamaged cluster':
  - 'database: set vars.server "1.pool.example.org"; unlist w3'
  - 'database: set vars.server "1.pool.example.org"; unlist w2; unlist w3'
# cause: A waiting removal of a service's member blocks the repair of another, and is itself refused.
# only in: ^database.*unlist
'refusal: a permitted edit has to be taken back: status reports RB0868 and RB1289 and RB1430, and apply is refused with RB0868':
  - 'database: set vars.server "1.pool.example.org"; successor w2 w2; unlist w3'
# cause: A waiting removal of a service's member blocks the repair of another, and is itself refused.
# only in: ^database.*unlist
'refusal: a permitted edit has to be taken back: status reports RB0868 and RB1289, and apply is refused with RB0868':
  - 'database: replace-disk w2; unlist w3'
# cause: A waiting removal of a service's member blocks the repair of another, and is itself refused.
# only in: ^database.*unlist
'refusal: a permitted edit has to be taken back: status reports RB0868, and apply is refused with RB0868':
  - 'database: set vars.server "1.pool.example.org"; unlist w2; unlist w3'
# cause: After a killed change of the port, `apply` restarts a member while no other serves, and does not announce it.
# only in: killed
'served: the plan did not say that registry.member interrupts the registry':
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; stop r1 docker-registry; unlist r3'
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; power-off r1; replace-disk r2; power-off r3; follow-advice'
# cause: After a killed change of the port, `status` names a recipe that it does not advise.
# only in: killed
'screen: status names registry-member-loss, which is not in next':
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; stop r1 docker-registry; successor r2 r7'
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r2 r7; follow-advice; power-on r2; stop r1 docker-registry'
# cause: After a killed release, `resume` is advised before a stopped node is started. It fails, and leaves the database down.
# only in: ^volumes.*killed
'served: resume fails at stack.deploy, and has not ended its interruption of the database':
  - 'volumes: set stacks.store.variables.TAG "17"; next-run killed 5 0; apply; stop w2 docker; power-off w3; follow-advice'
# cause: After an address has moved to the successor, `repair` takes that for the returned old machine, and stops it.
# only in: move-address
'only repairs: stopReturned stops a working member: a declared service on a host':
  - 'service+awkward: successor w1 w6; repair; move-address w1 w6'
# cause: After an address has moved to the successor, `repair` takes that for the returned old machine, and stops it.
# only in: move-address
'only repairs: stopReturned stops a working member: the balancer on a host':
  - 'dtr-ha+awkward: successor lb1 lb6; repair; move-address lb1 lb6'
# cause: After an address has moved to the successor, `repair` takes that for the returned old machine, and stops it.
# only in: move-address
'only repairs: stopReturned stops a working member: the engine on a host':
  - 'dtr-ha+awkward: successor d1 d6; repair; move-address d1 d6'
  - 'volumes+awkward: successor w1 w6; repair; move-address w1 w6'
# cause: After an address has moved to the successor, `repair` takes that for the returned old machine, and stops it.
# only in: move-address
'only repairs: stopReturned stops a working member: the registry on a host':
  - 'registry-ha+awkward: successor r1 r6; repair; move-address r1 r6'
# cause: After an address has moved to the successor, `repair` takes that for the returned old machine, and stops it.
# only in: move-address
'served: the plan did not say that stopReturned interrupts the database':
  - 'volumes+awkward: successor w1 w6; repair; move-address w1 w6'
# cause: If all members have successors and the storage is empty, the loss is seen only halfway through `apply`, which then advises `resume`.
# only in: successor r.*lose-storage
'useful advice: apply advises resume, which is refused':
  - 'registry-ha: successor r1 r6; successor r2 r7; successor r3 r8; lose-storage'
# cause: No advice is left for a node that was given up and returns: two managers while the last has a successor, or a worker on the awkward site.
# only in: power-on m.*successor m|volumes\+awkward: power-off w
'way out: the advice leads nowhere: status reports RB0840':
  - 'volumes+awkward: power-off w1; replace-disk m1; follow-advice'
# cause: Probably the judge: `abandon` waits for a killed run's command and ends with 11, as it should while a host is silent.
# only in: killed
'no wait in vain: repair waits more than a minute and ends with 0':
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m2; power-off m3; follow-advice'
# cause: Probably the judge: it wants a majority kept while a service that was cut down to two members restarts.
# only in: ^(database|service).*unlist
'majority: step.service costs a majority: a declared service':
  - 'service: set vars.server "1.pool.example.org"; unlist w3'
  - 'database: replace-disk w1; successor w2 w2; unlist w3'
  - 'database: set vars.server "1.pool.example.org"; unlist w3'
# cause: Probably the judge: two given-up managers that have returned count as working members until the real manager is started.
# only in: power-on m.*stop m
'only repairs: converge stops a working member: the engine on a host':
  - 'dtr-ha: power-off m2; power-off m3; follow-advice; power-on m2; power-on m3; stop m1 docker'
# cause: Probably the simulator: the container of an upgrade of UCP still counts as running after its host has lost power.
# only in: ucp.version.*killed
'no wait in vain: resume waits five minutes or more and fails at ucp.upgrade':
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; follow-advice'
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; unlist m2; unlist m3; follow-advice'
# cause: Probably the simulator: the container of an upgrade of UCP still counts as running after its host has lost power.
# only in: ucp.version.*killed
'way out: the advice leads nowhere: status reports RB0842, and apply is refused with RB0827':
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; power-off m2; successor m3 m8; follow-advice'
# cause: Probably the simulator: the container of an upgrade of UCP still counts as running after its host has lost power.
# only in: ucp.version.*killed
'way out: the advice leads nowhere: status reports RB0842, and apply is refused with RB0842':
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; follow-advice'
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; unlist m2; unlist m3; follow-advice'
# cause: Probably the simulator: the container of an upgrade of UCP still counts as running after its host has lost power.
# only in: ucp.version.*killed
'way out: the advice leads nowhere: status reports RB0842, and backup create fails at backup.ucp':
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; successor m3 m8; follow-advice'
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; successor m2 m7; successor m3 m8; follow-advice'
# cause: Retiring a manager or replica as advised leaves two, and `repair` rejects that playbook.
# only in: retire
'valid playbook: repair is refused with RB0311, and does not look at the cluster':
  - 'dtr-ha: power-off d1; follow-advice; retire d1 d4'
# cause: Retiring a manager or replica as advised leaves two, and `repair` rejects that playbook.
# only in: retire
'valid playbook: repair is refused with RB0321, and does not look at the cluster':
  - 'dtr-ha: power-off m1; follow-advice; retire m1 m4'
  - 'swarm-ha: power-off m1; follow-advice; retire m1 m4; power-off w1; follow-advice'
# cause: The marker of a dead registry member stays after `apply` has replaced it.
'exit code: collect is refused with RB1052 on an undamaged cluster':
  - 'registry-ha: successor r2 r6; apply --prune; follow-advice; collect'
# cause: The restore of a swarm passes a DNS name to `--advertise-addr`.
# only in: \+awkward
'way out: the advice leads nowhere: status reports RB1120, and repair fails at restore.swarm':
  - 'swarm-ha+awkward: replace-disk m1; replace-disk m2; replace-disk m3; replace-disk w1; replace-disk w2'
# cause: Two managers that were given up return while the last one has a successor: the quorum recovery founds no swarm, and no advice is left.
# only in: power-on m.*successor m
'screen: status names site-rejoin, which is not in next':
  - 'dtr-ha: power-off m2; power-off m3; follow-advice; power-on m2; power-on m3; successor m1 m6'
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; successor m3 m8'
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; power-off m3; follow-advice; power-on m1; power-on m3; successor m2 m7'
# cause: Two managers that were given up return while the last one has a successor: the quorum recovery founds no swarm, and no advice is left.
# only in: power-on m.*successor m
'way out: the advice leads nowhere: status reports RB0840, and recover ends with 0':
  - 'dtr-ha: power-off m2; power-off m3; follow-advice; power-on m2; power-on m3; successor m1 m6'
# cause: Two managers that were given up return while the last one has a successor: the quorum recovery founds no swarm, and no advice is left.
# only in: power-on m.*successor m
'way out: the advice leads nowhere: status reports RB0840, and repair ends with 20':
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; successor m3 m8'
# cause: While the only balancer is off, or all replicas are lost, no advice removes a silent manager or replica.
# only in: power-off lb1|abandon lb1|(replace-disk|successor) d3.*power-off m1
'silent member: no advice removes a member without power from dtr':
  - 'dtr-ha: power-off d1; power-off lb1; follow-advice'
# cause: While the only balancer is off, all replicas are lost, or a killed upgrade of UCP seems to go on, no advice removes a silent manager.
# only in: power-off lb1|abandon lb1|(replace-disk|successor) d3.*power-off m1|ucp.version.*killed
'silent member: no advice removes a member without power from swarm':
  - 'dtr-ha: power-off lb1; power-off m1; follow-advice'
# cause: With DNS names or `advertiseAddr`, a worker that has outlived its managers is taken for a stranger's, and nothing is restored.
# only in: \+awkward
'way out: the advice leads nowhere: status reports RB0840 and RB1120':
  - 'volumes+awkward: replace-disk m1; replace-disk m2; replace-disk m3'
# cause: With DNS names, the writes of two returned managers are discarded unasked. In the longer life, a restore makes a new swarm, although an earlier set has a usable raft log.
# only in: \+awkward.*power-on m
'data: status says that all is well, but swarm-ha has lost uploads of which the damage left a copy':
  - 'swarm-ha+awkward: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2'
  - 'swarm-ha: backup create; successor m3 m6; follow-advice; successor m6 m6; lose-all-hosts; set swarm.managers ["m3","m4","m5"]'
# cause: With an upgrade and a change of the managers waiting, a dead manager's successor is not set up, and `apply` is refused.
# only in: set docker.*unlist
'refusal: a permitted edit has to be taken back: status reports RB0827, and apply is refused with RB0824':
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; successor m2 m7; unlist m3 m4'
# cause: `repair` stops a returned machine although the registry is served only by it, or by the successor at its address.
# only in: move-address|abandon
'served: repair ends with 11, and has not ended its interruption of the registry':
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r3 r8; follow-advice; power-on r3; power-off r1; follow-advice'
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r3 r8; follow-advice; power-on r3; power-off r1; unlist r2; follow-advice'
# cause: `repair` stops a returned machine although the registry is served only by it, or by the successor at its address.
# only in: move-address|abandon
'served: the plan did not say that stopReturned interrupts the registry':
  - 'dtr-ha+awkward: successor lb1 lb6; repair; move-address lb1 lb6'
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r3 r8; follow-advice; power-on r3; power-off r1; unlist r2; follow-advice'
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r3 r8; follow-advice; power-on r3; power-off r1; follow-advice'
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r3 r8; follow-advice; power-on r3; stop r1 docker-registry'
# cause: A restore into a new swarm plans a network as present, since a given-up manager that has returned still has it.
# only in: power-on m1
'as planned: restore.network runs, but was done in the plan':
  - 'dtr-ha: power-off m1; follow-advice; power-on m1; replace-disk m2; successor m3 m8'
'no wait in vain: repair waits five minutes or more and ends with 11':
  - 'swarm-ha: reboot m2; apply --prune; power-cut; follow-advice; set backup.maxAgeHours 720; next-run host-dies 0 2; set swarm.managers ["m2","m3","m4"]; follow-advice; set stacks {}; power-on m3; stop-engines; rollback; follow-advice; next-run second-operator 0 2; follow-advice; power-off m4; apply --prune; follow-advice; follow-advice; next-run fails 0 0; days-pass 40; set swarm.autolock true; follow-advice; successor m4 m6; stop w2 apt-daily-upgrade.timer; own-steps 3; next-run host-dies 19 6; days-pass 400; set swarm.managers ["m3","m4","m5"]; follow-advice; follow-advice; next-run ctrl-c 11 0; backup create; power-on m4; apply; replace-disk m5; power-off w2; set stacks {}; apply; follow-advice'
# cause: A declared service is started or extended before its dead members are removed, and so waits in vain for a quorum.
# only in: ^database
'no wait in vain: repair waits more than a minute and fails at service.wait':
  - 'database: abandon w1 w6; abandon w3 w8; follow-advice; power-on w1; power-on w3; successor w2 w7'
'refusal: a permitted edit has to be taken back: status reports RB1423, and apply is refused with RB1423':
  - 'database: set vars.server "2.pool.example.org"; set vars.server "2.pool.example.org"; successor w3 w6; successor w2 w2; set vars.server "0.pool.example.org"; power-off w2; apply --prune; lose-all-hosts; stop w1 apt-daily.timer; follow-advice; set vars.server "1.pool.example.org"; apply --prune; apply --prune; next-run controller-lost 22 1; next-run second-operator 0 2; next-run killed 24 0; apply; reboot w1; follow-advice; follow-advice; set vars.server "0.pool.example.org"; apply --prune; next-run ctrl-c 10 0; set vars.server "2.pool.example.org"; set vars.server "0.pool.example.org"; set vars.server "1.pool.example.org"; follow-advice; reboot w1; set vars.server "0.pool.example.org"; power-off w6; lose-all-hosts; set vars.server "0.pool.example.org"; power-cut; follow-advice; follow-advice; reboot w6; set vars.server "2.pool.example.org"; reboot w1; next-run second-operator 22 8; set vars.server "2.pool.example.org"; set vars.server "2.pool.example.org"; follow-advice; follow-advice; set vars.server "1.pool.example.org"; apply --prune; apply --prune; apply --prune; follow-advice; next-run second-operator 0 0; next-run hangs 17 7; replace-disk w6; set vars.server "1.pool.example.org"; follow-advice; stop w6 apt-daily.timer; power-cut; follow-advice; follow-advice; next-run ctrl-c 12 10; apply --prune; apply --prune; stop w1 apt-daily.timer; follow-advice; successor w6 w7; delete-file w1 /etc/chrony/chrony.conf; follow-advice; next-run controller-lost 0 0; apply --prune; apply; set vars.server "1.pool.example.org"; power-off w7; reboot w1; power-on w7; follow-advice; replace-disk w7; follow-advice; apply; follow-advice; apply --prune; apply --prune; power-cut; days-pass 400; replace-disk w7; next-run second-operator 0 0; set vars.server "2.pool.example.org"; successor w2 w8; set vars.server "2.pool.example.org"; next-run ctrl-c 21 7; rollback; next-run host-dies 2 5; next-run query-times-out 0 0; next-run query-times-out 0 0; rollback; follow-advice'
'refusal: a permitted edit has to be taken back: status reports RB1442 and RB1445, and repair fails at swarm.join':
  - 'volumes: backup create; set stacks.store.variables.ORDERS_ON "node.role == worker"; lose-all-hosts; stop-engines; power-off m1; follow-advice; power-cut; set stacks.store.variables.UPLOADS_ON "node.role == worker"; set swarm.workers ["w2","w3"]; replace-disk w2; stop-engines; replace-disk w3; next-run fails 24 0; follow-advice'
'screen: status names dtr-majority-loss, which is not in next':
  - 'dtr-ha: set stacks {}; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; replace-disk lb1; follow-advice; power-off m1; rotate SHOP_API_TOKEN; set dtr.version "2.7.8"; stop-replica d1; power-on m1; power-cut; set backup.maxAgeHours 12; power-off w2; stop m1 apt-daily-upgrade.timer; replace-disk m3; set backup.keep 3; next-run link-lost 23 5; next-run link-lost 13 4; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; power-off d3; power-off m2; stop m1 apt-daily.timer; next-run second-operator 1 0; set ucp.workers ["w1"]; wipe-replica d2; power-on d3; days-pass 1; reset; stop-engines; set ucp.workers ["w1"]; set stacks {}; days-pass 1; successor d1 d6; follow-advice; apply; set loadBalancer.hosts ["lb1","lb2"]; set ucp.config {"auth":{"default_new_user_role":"none"}}; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; power-on w2; set ucp.config {"auth":{"default_new_user_role":"none"}}; rollback; set dtr.certificates {"ca":"files/ca.pem","cert":"files/dtr-cert.pem","key":"file:files/dtr-key.pem"}; follow-advice; replace-disk lb2; drain-by-hand d6; follow-advice; rollback; drain-by-hand d3; set ucp.managers ["m2","m3","m4"]; set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d3"}]; power-on m2; rotate SHOP_API_TOKEN; apply; delete-file w1 /etc/docker/certs.d/dtr.example.com/ca.crt; next-run second-operator 4 0; next-run host-dies 4 1; set loadBalancer.address null; set loadBalancer.kind "haproxy"; stop d3 docker; next-run host-dies 14 0; rotate SHOP_API_TOKEN; apply; next-run link-lost 0 0; stop d3 apt-daily.timer; apply; next-run host-dies 0 1; follow-advice; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; next-run fails 2 11; drain-by-hand d1; stop w1 apt-daily.timer; apply --prune; drain-by-hand d2; power-on d5; stop-engines; wipe-replica d2; apply --prune; backup create; set stacks {}; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; rotate SHOP_API_TOKEN; next-run hangs 3 0; own-steps 1; replace-disk d1; apply --prune; set dtr.certificates {"ca":"files/ca.pem","cert":"files/dtr-cert.pem","key":"file:files/dtr-key.pem"}; power-off d2; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; power-on d2; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; set backup.maxAgeHours 12; storage-down; apply --prune; set dtr.certificates {"ca":"files/ca.pem","cert":"files/dtr-cert.pem","key":"file:files/dtr-key.pem"}; rollback; successor w1 w6; days-pass 400; reboot lb2'
# cause: `repair` stops a returned machine although the registry is served only by it, or by the successor at its address.
# only in: move-address|abandon
'served: repair ends with 18, and has not ended its interruption of the registry':
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r3 r8; follow-advice; power-on r3; stop r1 docker-registry'
'served: resume ends with 0, and has not ended its interruption of the stack':
  - 'dtr-ha: apply --prune; stop-replica d1; follow-advice; replace-disk d2; next-run hangs 19 0; drain-by-hand d2; power-off m3; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; next-run controller-lost 1 1; next-run link-lost 0 0; power-on m3; apply --prune; apply --prune; apply --prune; follow-advice; follow-advice; set ucp.managers ["m1"]; next-run killed 0 5; set loadBalancer.ucp.port 8443; follow-advice; apply --prune; follow-advice; next-run query-times-out 5 7; apply; next-run ctrl-c 4 0; follow-advice; replace-disk d2; next-run second-operator 0 0; next-run link-lost 0 2; apply --prune; stop w1 docker; own-steps 3; next-run link-lost 0 0; wipe-replica d1; next-run killed 0 0; drain-by-hand d3; next-run second-operator 0 4; next-run link-lost 6 9; successor m1 m6; days-pass 40; follow-advice'
# cause: Two managers that were given up return while the last one has a successor: the quorum recovery founds no swarm, and no advice is left.
# only in: power-on m.*successor m
'way out: the advice leads nowhere: status reports RB0840 and RB0842, and recover ends with 0':
  - 'dtr-ha: set ucp.version "3.2.7"; next-run killed 9 0; apply; power-off m1; power-off m3; follow-advice; power-on m1; power-on m3; successor m2 m7'
'way out: the advice leads nowhere: status reports push and pull and client: pull, and repair fails at acceptance.push':
  - 'dtr-ha: delete-file w2 /etc/apt/sources.list.d/runbook-docker.list; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; set storage.options null; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; follow-advice; set loadBalancer.address null; reboot m2; wipe-replica d1; power-cut; delete-file m1 /etc/runbook/docker_subscription.lic; stop-engines; backup create; next-run ctrl-c 0 7; replace-disk m2; apply --prune; follow-advice; rotate SHOP_API_TOKEN; apply; follow-advice; replace-disk m2; replace-disk d2; apply; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; set stacks {}; stop d2 docker; apply --prune; lose-storage; next-run query-times-out 8 5; next-run query-times-out 22 0; set storage.options null; set dtr.replicas.1.httpsPort 4443; storage-full; backup create; stop-replica d2; stop-engines; backup create; storage-full; power-off w2; next-run host-dies 3 9; power-on w2; set backup.maxAgeHours 12; stop d2 docker; follow-advice; next-run host-dies 0 0; expire-certificates; follow-advice; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; backup create; own-steps 1; power-on lb1; follow-advice; stop m3 apt-daily.timer; set ucp.managers ["m1","m2","m3"]; apply; power-off m1; set loadBalancer.ucp.port 8443; rotate UCP_ADMIN_PASSWORD; rotate UCP_ADMIN_PASSWORD; backup create; set docker.install.packages ["docker-ee=5:19.03.15~3-0~ubuntu-bionic"]; repair-storage; apply --prune; next-run hangs 22 5; follow-advice; stop-replica d2; apply --prune; power-on m1; drain-by-hand d3; next-run fails 23 4; delete-file lb1 /etc/haproxy/haproxy.cfg; apply --prune; follow-advice; apply --prune; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; power-on d1; replace-disk w1; apply; days-pass 400; stop m2 docker; power-off m3; follow-advice; rotate SHOP_API_TOKEN; replace-disk d2; successor m3 m6; set dtr.certificates {"ca":"files/ca.pem","cert":"files/dtr-cert.pem","key":"file:files/dtr-key.pem"}; stop d2 apt-daily-upgrade.timer; next-run link-lost 23 1; apply; own-steps 2; rotate UCP_ADMIN_PASSWORD; next-run second-operator 0 0; drain-by-hand d1; apply --prune; set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d3"}]; power-cut; set ucp.workers ["w2"]; power-off m6'
