# Lives that CI plays: the shortest life of each mended fault, and some that cover what chance seldom draws.
# Below each title come the life, and then what its story must show for the title to be true (story.ts).
a plain swarm with a fresh backup can be pruned:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]'
  - apply --prune 0 swarm.leave@m3; never --prune 12
a refusal names the playbook in the command that it advises:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; days-pass 40; apply --prune'
  - apply --prune 12 RB0869
former balancers are pruned even if the address has left the playbook:
  - 'registry-ha: set loadBalancer.address null; set loadBalancer.hosts ["lb2"]; set registry.certificates null'
  - apply --prune 0 loadBalancer.addressGone@lb1
status reports a leftover address that no balancer has:
  - 'registry-ha: without-record; set loadBalancer.address null; stop lb2 keepalived; replace-disk lb1'
  - converge 0; status 18; apply --prune 0 loadBalancer.addressGone@lb2
a former balancer is pruned although no balancer remembers it:
  - 'registry-ha: set loadBalancer.hosts ["lb2"]; replace-disk lb2'
  - apply --prune 0 loadBalancer.addressGone@lb1
removing configuration needs no backup:
  - 'registry-ha: set registry.hosts ["r3","r4"]; follow-advice; set loadBalancer.hosts ["lb1","lb3"]; replace-disk r3; set registry.port 5001'
  - apply 0 registry.remove@r1; never apply 12 RB0869
no restore is advised while former members have the images:
  - 'registry-ha: replace-disk r3; set registry.hosts ["r3","r4"]; set storage.url "nfs://198.51.100.41/export/registry"'
  - status RB1057; never status RB1057 next:restore
no restore is resumed on a host that was rebuilt:
  - 'registry-ha: pause-uploads; lose-storage; replace-disk r1; next-run host-dies 7 1; follow-advice; replace-disk r1'
  - restore 17; abandon 0; restore 0 restore.images; never resume
the newest backup is restored, whatever port it was made at:
  - 'registry-ha: days-pass 40; set loadBalancer.registry.port 8443; follow-advice; set loadBalancer.registry.port 443; pause-uploads; lose-storage'
  - backup create 0; restore 0 restore.images
a restore that is no longer needed is closed:
  - 'registry-ha: lose-all-hosts; next-run host-dies 20 0; set registry.hosts ["r3","r4"]; follow-advice; replace-disk r4'
  - restore 17; abandon 0; repair 0
a rebuilt member does not serve an empty storage while the others are off:
  - 'registry-ha: power-off r1; power-off r2; replace-disk r3; set storage.url "nfs://198.51.100.41/export/registry"; follow-advice'
  - status RB1057; never RB1057 registry.member
the run of a lost controller is fetched from whichever host has the copy:
  - 'registry-ha: set registry.port 5001; next-run controller-lost 9 0; apply; replace-disk lb1'
  - apply 137; abandon --from-host 0; converge 0 loadBalancer.install@lb1
a run without any copy ends with a way out:
  - 'steps: set vars.release 2; next-run controller-lost 2 0; apply; replace-disk w1; replace-disk w2'
  - apply 137; lock break 0
a backup can be made before new managers have joined:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; next-run killed 1 0; backup create'
  - resume 0 backup.swarm; swarm.join@m4
a broken-off backup does not wait for ever for a manager that was rebuilt:
  - 'swarm-ha: next-run killed 1 0; backup create; replace-disk m3'
  - backup create 137; abandon 0
no backup is restored beside managers that have left the playbook:
  - 'swarm-ha: set swarm.managers ["m3","m4","m5"]; replace-disk m3'
  - status RB1210; never next:restore; never restore.swarm
a dropped replica is not started with a stopped cluster:
  - 'dtr-ha: power-off d2; follow-advice; power-on d2; stop-engines; apply'
  - recover site-rejoin 0 docker.engine@d2 dtr.join@d2
the managers get their quorum back before DTR is repaired:
  - 'dtr-ha: without-record; set ucp.managers ["m1"]; stop-engines; replace-disk d2'
  - converge docker.engine@m2 dtr.join@d2
a restore is not refused for the vote of a manager that it demotes:
  - 'dtr-ha: own-steps 1; apply; replace-disk m2; next-run ctrl-c 5 6; reset'
  - restore 0 ucp.demote restore.dtr; never restore 15
a backup reaches a replica on the port that it has now:
  - 'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run killed 6 6; stop-replica d1; backup create; resume'
  - resume 0 backup.dtr@d2; dtr.reconfigure@d2:ports
a change of ports is not resumed while its replica is stopped:
  - 'dtr-ha: next-run hangs 0 0; set dtr.replicas.1.httpsPort 4443; apply; stop-replica d2'
  - converge 0 dtr.start@d2; apply 0 dtr.reconfigure@d2; never resume
no backup is planned through a stopped replica:
  - 'dtr-ha: next-run killed 6 6; backup create; stop-replica d1; stop-replica d3'
  - backup create 137; status next:abandon; never resume
no manager joins while UCP's certificate lacks its address:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.managers ["m1","m2","m3","m4","m5"]; apply'
  - 12 RB0216; ucp.join@m4; never RB0216 ucp.join
a manager that is restarted after autolock was turned on is unlocked:
  - 'swarm-ha: own-steps 1; set swarm.autolock true'
  - apply 0 swarm.autolock step.service@m3; never recover
a stopped run without work is not resumed:
  - 'swarm-ha: stop-engines; set swarm.nodes.w1.labels.disk "hdd"; next-run ctrl-c 6 0; apply'
  - apply 130; apply 0 swarm.node@w1; never resume
nobody waits for a manager that was given up while its engine was off:
  - 'swarm-ha: power-off m2; power-off m3; follow-advice; power-on m3; stop-engines; follow-advice'
  - swarm.rejoin@m3; never docker.engine@m3
a stopped manager that has left the playbook is started for the backup before an upgrade of DTR:
  - 'dtr-ha: stop-engines; days-pass 400; set dtr.version "2.9.1"; set ucp.managers ["m1","m2","m4"]'
  - docker.engine@m3; backup create 0; dtr.upgrade; never RB0868
a restore with the password of another day is not advised again:
  - 'dtr-ha: rotate UCP_ADMIN_PASSWORD; lose-all-hosts'
  - restore 15 restore.ucp; person password; restore 0 restore.dtr; never restore 12
a half-done upgrade does not wait for a manager that was reinstalled:
  - 'swarm-ha: set docker {"version":"24.0","install":{"manager":"apt","packages":["docker.io=24.0.6"]}}; next-run killed 2 0; apply; replace-disk m2; set swarm.dataPathPort 7789'
  - abandon 0; never resume 15
nobody waits for a manager that is locked:
  - 'swarm-ha: set swarm.autolock true; apply; next-run host-dies 5 4; power-cut; stop-engines; follow-advice'
  - docker.unlock
a resumed join does not wait for a balancer that it has not changed:
  - 'dtr-ha: set loadBalancer.kind "nginx"; apply; next-run hangs 21 4; replace-disk d3; follow-advice'
  - converge 17 dtr.join@d3
no restore is advised that the playbook does not fit:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; apply --prune; lose-all-hosts'
  - status RB1120 next:explain:RB0532; person fit backup; restore 0
a backup of a manager that has left is renewed:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; follow-advice; lose-all-hosts'
  - swarm.leave@m3; backup create 0; restore 0; never person fit backup
nobody waits for a leader that cannot come:
  - 'swarm-ha: replace-disk m2; replace-disk m3; stop-engines; apply'
  - apply 12 RB0809
a minority of replicas is not waited for, and is repaired without the rebuilt hosts:
  - 'dtr-ha: replace-disk d2; replace-disk d3; stop-replica d1; apply'
  - apply 12 dtr.start@d1; recover dtr-majority-loss 0 dtr.repair@d1; never recover dtr.join
DTR is not restored onto a storage without its images:
  - 'dtr-ha: set storage.url "nfs://198.51.100.41/export/dtr"; lose-all-hosts'
  - status next:explain:RB0858; person fit backup; restore.dtr
stopped replicas are started before the storage is compared:
  - 'dtr-ha: set storage.url "nfs://198.51.100.41/export/dtr"; stop-replica d2; stop-replica d3; apply'
  - apply 12 RB0858 dtr.start@d2
the recovery of a DTR host demotes a rebuilt manager before it removes its node:
  - 'dtr-ha: power-off d1; follow-advice; replace-disk m2; set storage.url "nfs://198.51.100.41/export/dtr"; recover dtr-node-loss --give-up d1'
  - recover dtr-node-loss 0 ucp.demote ucp.strike
the plan shows that a rebuilt node gets its labels again:
  - 'swarm-ha: set swarm.nodes.w1.labels.disk "hdd"; set swarm.nodes.w1.availability "drain"; apply; replace-disk w1; apply'
  - apply 0 swarm.join@w1 swarm.node@w1
a failed run of an edited playbook releases the host that was down:
  - 'swarm-ha: next-run host-dies 2 7; stop m2 docker; follow-advice; set backup.keep 1'
  - converge 15; abandon 0; never lock break
no backup is planned while the engines are stopped:
  - 'dtr-ha: stop-engines; backup create'
  - backup create 12 RB0539
a backup whose playbook was edited is given up while the engines are stopped:
  - 'dtr-ha: next-run killed 1 0; backup create; stop-engines; set backup.keep 1'
  - backup create 137; abandon 0; never resume
nobody waits for a replica that was given up:
  - 'dtr-ha: power-off d2; follow-advice; stop-replica d3; power-on d2; apply'
  - apply 12 RB0857 dtr.start@d3
a new plan that cannot begin is not made again and again:
  - 'swarm-ha: power-off m1; follow-advice; replace-disk m3; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; power-on m1; power-off m2; follow-advice'
  - recover swarm-quorum-loss 0 docker.refound@m2; never resume --replan
DTR is restored into a running swarm whose engine is newer than the backup:
  - 'dtr-ha: set docker.install.packages ["docker-ee=5:19.03.15~3-0~ubuntu-bionic"]; replace-disk m3; apply; wipe-replica d1; wipe-replica d2; wipe-replica d3'
  - restore 0 restore.dtr; never RB0531
status says what to do about a name that UCP's own certificate lacks:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.sans ["one.example.com"]'
  - person does without a name
the address of a keepalived without its file is not taken for a static one:
  - 'registry-ha: delete-file lb1 /etc/keepalived/keepalived.conf; delete-file lb2 /etc/keepalived/keepalived.conf'
  - apply 0 loadBalancer.address@lb1; never RB0635
collect does not hide that the storage was wiped:
  - 'registry-ha: pause-uploads; lose-storage; collect'
  - collect 12 RB1120
a drill does not hide that the storage was wiped:
  - 'registry-ha: pause-uploads; lose-storage; drill registry-member-loss'
  - drill run 12 RB1120
no backup is made of a wiped storage:
  - 'registry-ha: pause-uploads; lose-storage; backup create'
  - backup create 12 RB1120
a resume does not hide that the storage was wiped:
  - 'registry-ha: set registry.port 5001; next-run killed 2 0; apply; pause-uploads; lose-storage'
  - apply 137; restore 0 restore.images; never resume 0
no UCP is installed on a removed manager beside the running swarm:
  - 'dtr-ha: without-record; power-off m1; follow-advice; set ucp.managers ["m1"]; power-on m1'
  - status RB1210; never ucp.install
a drill whose journal is lost can be given up:
  - 'registry-ha: next-run controller-lost 2 0; drill registry-member-loss'
  - drill run 137; lock break 0
a former balancer that was rebuilt can be pruned:
  - 'registry-ha: replace-disk lb2; set loadBalancer.hosts ["lb1","lb3"]'
  - apply --prune 0 loadBalancer.address@lb3
a stopped manager is started although apply needs a backup first:
  - 'swarm-ha: days-pass 40; replace-disk w1; stop m3 docker'
  - converge 0 docker.engine@m3; backup create 0
the twin leads clients past a former HAProxy:
  - 'registry-ha: set loadBalancer.hosts ["lb2"]; set loadBalancer.kind "nginx"; set registry.certificates null'
  - apply --prune 0 loadBalancer.addressGone@lb1
no swarm is started beside stopped managers that await an upgrade:
  - 'swarm-ha: set docker {"version":"24.0","install":{"manager":"apt","packages":["docker.io=24.0.6"]}}; stop-engines; replace-disk m1'
  - docker.upgrade@m2; never swarm.init
a backup is restored if the last replica is older:
  - 'dtr-ha: power-off d3; follow-advice; backup create; wipe-replica d1; wipe-replica d2'
  - status RB0550; restore 0 restore.dtr; never dtr.repair
DTR is repaired from a removed replica that is newer than the backup:
  - 'dtr-ha: power-off d3; follow-advice; wipe-replica d1; wipe-replica d2'
  - recover dtr-majority-loss 0 dtr.repair@d3; never restore.dtr
a person names the replica to keep if two of five survive:
  - 'dtr-ha: set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d3"},{"host":"d4"},{"host":"d5"}]; apply; wipe-replica d1; wipe-replica d2; wipe-replica d3'
  - recover dtr-majority-loss 0 RB0867 dtr.repair@d4; never restore.dtr
a removed host rejoins the swarm before DTR is repaired:
  - 'dtr-ha: power-off d1; follow-advice; wipe-replica d2; power-cut'
  - recover site-rejoin 0 ucp.join@d1; dtr.repair@d3
a rebuilt manager and DTR host are repaired before an upgrade:
  - 'dtr-ha: without-record; set dtr.version "2.7.8"; days-pass 40; replace-disk d2; replace-disk m1; replace-disk lb1'
  - ucp.join@m1; backup create 0; apply 0 dtr.upgrade
dead members are removed without a backup:
  - 'dtr-ha: without-record; days-pass 40; replace-disk m2; wipe-replica d1; replace-disk w1; replace-disk lb1; set ucp.sans ["one.example.com"]'
  - converge 0 ucp.strike dtr.remove; backup create 0; never 12 RB0869
an edited storage is refused while DTR cannot name its own:
  - 'dtr-ha: set storage.url "nfs://198.51.100.41/export/dtr"; power-off m1; apply --without m1'
  - apply --without 12 RB0858
UCP is restored although DTR has lost its majority:
  - 'dtr-ha: replace-disk m1; replace-disk m2; replace-disk m3; wipe-replica d1; replace-disk d2'
  - restore restore.ucp; dtr.repair@d3
UCP is restored beside workers with a newer version:
  - 'dtr-ha: set ucp.version "3.2.7"; apply; replace-disk m1; replace-disk m2; replace-disk m3'
  - ucp.upgrade; restore 0 restore.ucp
DTR is restored into a UCP that has changed since the backup:
  - 'dtr-ha: set ucp.version "3.2.7"; apply; replace-disk m3; wipe-replica d1; wipe-replica d2; wipe-replica d3'
  - ucp.upgrade; restore 0 restore.dtr; never restore.ucp
a restore clears a removed manager that outlived the others:
  - 'swarm-ha: power-off m3; follow-advice; replace-disk m1; replace-disk m2; power-on m3'
  - restore 0 restore.leave@m3
the writes of a second swarm are not discarded unasked:
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2'
  - status RB0540; person discards; never swarm.rejoin
the plan says that a second swarm without a leader may have writes:
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; stop m2 docker'
  - recover site-rejoin 0 RB0542 swarm.rejoin@m1
a second swarm on hosts without a role is reported:
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; set swarm.managers ["m3","m4","m5"]'
  - status RB0544
a second swarm is not taken for the swarm whose manager is off:
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; power-off m3; power-on m1; power-on m2; follow-advice'
  - status RB0541; never docker.refound@m1; never docker.refound@m2
a manager that was given up is the last resort:
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; replace-disk m3; replace-disk m2'
  - recover swarm-quorum-loss 0 RB0541 docker.refound@m1
a manager that was given up is not chosen as the survivor:
  - 'swarm-ha: replace-disk m3; power-off m1; follow-advice; replace-disk m3'
  - docker.refound@m2; docker.refound@m2; never docker.refound@m1
a dropped manager that is still listed is not promoted:
  - 'swarm-ha: power-off m1; power-off m2; next-run fails 2 0; follow-advice'
  - recover swarm-quorum-loss 15; swarm.rejoin@m1; never swarm.promote
stopped managers that have left the playbook are started, not given up:
  - 'swarm-ha: without-record; set swarm.managers ["m1"]; stop-engines'
  - converge 0 docker.engine@m2 docker.engine@m3; never docker.refound
a stack whose first release had only begun leaves nothing running:
  - 'swarm-ha: next-run controller-lost 1 3; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; set stacks {}; set swarm.dataPathPort 7789; replace-disk m2; follow-advice; apply --prune'
  - apply 137 stack.deploy; abandon 0; apply --prune 0
a locked manager that has left the playbook is unlocked:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; set swarm.autolock true; apply; days-pass 40; power-cut'
  - recover swarm-locked 0 docker.unlock@m3
a manager that was given up is unlocked only once:
  - 'swarm-ha: set swarm.autolock true; apply; power-off m2; follow-advice; power-cut'
  - recover swarm-locked 15; recover site-rejoin 0 swarm.rejoin@m2; never resume
a manager is unlocked although another cannot join yet:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; set swarm.autolock true; apply; set swarm.managers ["m1","m2","m5"]; reboot m2; stop m3 docker'
  - recover swarm-locked 0 docker.unlock@m2; swarm.join@m5
no impossible backup is demanded before a dead manager is pruned:
  - 'swarm-ha: without-record; set swarm.managers ["m1"]; replace-disk m3; days-pass 40'
  - converge 0 swarm.strike; backup create 0
a refused port does not hold up the recovery of a manager:
  - 'swarm-ha: without-record; set swarm.dataPathPort 7789; power-off m1; follow-advice'
  - status RB0813 next:recover:swarm-manager-loss; recover swarm-manager-loss 0
a refused port does not hold up the upgrade that a recovery has begun:
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; set swarm.dataPathPort 7789; replace-disk m1; replace-disk m2'
  - docker.refound@m3; repair 0; apply 12 RB0813; apply 0 docker.upgrade@m3
a failed restore onto a newer engine is finished by the next repair:
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; lose-all-hosts; next-run fails 22 0; follow-advice; replace-disk w1'
  - restore 15 RB0543; restore 0
a failed restore onto a newer engine can be resumed:
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; lose-all-hosts; next-run fails 22 0; restore; resume; replace-disk w1'
  - restore 15 RB0543; resume 0
a replaced run frees the hosts that its successor does not use:
  - 'swarm-ha: set swarm.managers ["m1","m2","m3","m4","m5"]; apply; next-run killed 5 1; backup create; set swarm.managers ["m1","m2","m3"]; resume --replan'
  - backup create 137; resume --replan 0; never lock break
an interrupted start is planned anew after a manager was rebuilt:
  - 'swarm-ha: set swarm.autolock true; apply; stop-engines; next-run host-dies 5 0; apply; replace-disk m1'
  - apply 17; resume --replan 0 swarm.join@m1
no emergency repair is advised beside replicas that have left the playbook:
  - 'dtr-ha: without-record; power-off d2; follow-advice; set dtr.replicas [{"host":"d2"},{"host":"d4"},{"host":"d5"}]'
  - status RB0893; never next:recover:dtr-majority-loss
a stopped worker does not block the restore of DTR onto a successor:
  - 'dtr-ha: wipe-replica d1; wipe-replica d2; successor d3 d6; stop w1 docker'
  - restore 0 docker.engine@w1 restore.dtr; never RB0893
DTR is found again when its last listed replica is lost:
  - 'dtr-ha: without-record; set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; next-run killed 1 0; apply --prune; replace-disk d3'
  - status RB0888; person edits; dtr.join@d3; never dtr.install; never restore.dtr
the last replica is repaired although its port was to change:
  - 'dtr-ha: without-record; set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; wipe-replica d1; wipe-replica d3'
  - dtr.repair@d2; apply 0 dtr.reconfigure@d2:ports
no recipe waits for a stopped replica that has left the playbook:
  - 'dtr-ha: set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; next-run fails 1 0; apply --prune; stop-replica d2'
  - apply --prune 15; apply --prune 0 dtr.remove; never recover 15
the swarm gets its quorum back before stopped replicas are started:
  - 'dtr-ha: stop-replica d1; replace-disk d3; replace-disk m1; replace-disk m3'
  - recover ucp-quorum-loss 0 docker.refound@m2; dtr.start@d1
a lost replica is replaced before another one changes its port:
  - 'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; replace-disk d1; apply'
  - apply 15; apply 0 dtr.join@d1 dtr.reconfigure@d2:ports
a stopped replica is started before it changes its port:
  - 'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; stop-replica d2; apply'
  - apply 15; apply 0 dtr.start@d2 dtr.reconfigure@d2:ports
a lost replica joins on its new port:
  - 'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; wipe-replica d2; apply'
  - apply 15; apply 0 dtr.join@d2; never 0 dtr.reconfigure@d2:ports
a rebuilt manager with a stopped engine is not counted on:
  - 'swarm-ha: replace-disk m3; power-off m1; replace-disk m2; follow-advice; power-on m1; stop m3 docker'
  - recover swarm-quorum-loss 0 docker.refound@m1
a quorum recovery does not wait for a removed worker:
  - 'swarm-ha: power-off w1; power-off m3; follow-advice; replace-disk m2'
  - recover swarm-quorum-loss 0 docker.refound@m1; swarm.join@w1
workers that outlived all managers get their upgrade in a restore:
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 docker.upgrade@w1 docker.upgrade@w2
a run that would be held back is given up if no new plan is accepted:
  - 'swarm-ha: next-run host-dies 2 10; backup create; power-on m3; stop m1 docker'
  - backup create 17; abandon 0; never resume
a rebuilt manager that has left the playbook blocks no upgrade:
  - 'swarm-ha: replace-disk m2; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; set swarm.managers ["m3","m4","m5"]'
  - apply 0 docker.upgrade@m3
an interrupted upgrade gives way to the repair of a rebuilt manager:
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; next-run host-dies 10 0; apply; replace-disk m1'
  - apply 17 docker.upgrade; swarm.join@m1; docker.upgrade@m3
the workers of a discarded swarm rejoin:
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; power-off w1; power-off w2; power-off m3; follow-advice'
  - person discards; swarm.join@w1
nobody waits for a started replica on a port that it does not have yet:
  - 'dtr-ha: without-record; set dtr.replicas.1.httpsPort 4443; stop-replica d1; stop-replica d2'
  - converge 0 dtr.start@d2; apply 0 dtr.reconfigure@d2:ports; never converge loadBalancer.configure
no empty DTR is installed because one of its hosts has Docker off:
  - 'dtr-ha: wipe-replica d1; wipe-replica d2; wipe-replica d3; stop d3 docker'
  - restore 0 restore.dtr; never dtr.install
no empty DTR is installed because a rebuilt host has Docker off:
  - 'dtr-ha: replace-disk d3; next-run killed 3 0; apply; wipe-replica d1; wipe-replica d2; stop d3 docker'
  - apply 137; restore 0 restore.dtr; never dtr.install
the twin sends clients of NGINX only to its servers:
  - 'registry-ha: set loadBalancer.kind "nginx"; set registry.hosts ["r1","r2"]; rotate REGISTRY_SECRET'
  - apply 0 registry.remove@r3 loadBalancer.configure
a resume without a host does not hide that the storage was wiped:
  - 'registry-ha: power-off r1; next-run host-dies 11 0; rotate ALICE_PASSWORD; apply --without r1; pause-uploads; lose-storage'
  - apply --without 17; restore 0 restore.images; never resume 0
a new plan for a backup does not overwrite the set that is complete:
  - 'dtr-ha: next-run killed 17 0; backup create; replace-disk m1; resume --replan'
  - backup create 137 backup.dtr; resume --replan
a locked apply advises fetching a run that began on another machine:
  - 'registry-ha: replace-disk r3; set registry.hosts ["r1","r2"]; follow-advice; storage-full; next-run controller-lost 1 0; set registry.uid 5001; apply; apply; follow-advice'
  - apply 14; resume --from-host
DTR is not pointed at a manager whose new certificate is half installed:
  - 'dtr-ha: next-run fails 16 0; wipe-replica d2; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply --prune'
  - apply --prune 15 ucp.recertify; 0 ucp.recertify
an edited storage does not hide from a resume that the old one was wiped:
  - 'registry-ha: next-run host-dies 17 0; pause-uploads; lose-storage; follow-advice; power-on r1; set storage.url "nfs://198.51.100.41/export/registry"; lose-storage'
  - restore 17; restore 0 restore.images; never resume 0
no UCP is installed on a removed manager while the swarm has no leader:
  - 'dtr-ha: power-off m1; follow-advice; power-on m1; power-off m3; apply --without m3'
  - apply --without m3 12; never ucp.install
DTR is repaired although a host without a replica has Docker off:
  - 'dtr-ha: stop d3 docker; wipe-replica d1; wipe-replica d3'
  - dtr.repair@d2
a former balancer does not block a restore:
  - 'registry-ha: without-record; set loadBalancer.hosts ["lb1","lb3"]; power-off lb1; apply --without lb1; power-on lb1; pause-uploads; lose-storage'
  - restore 0 RB0639 restore.images
collect does not start a second holder of the shared address:
  - 'registry-ha: set loadBalancer.hosts ["lb1","lb3"]; collect; power-off lb1'
  - collect 0; never collect loadBalancer.address
no recipe is advised or planned without any manager:
  - 'dtr-ha: without-record; set ucp.managers ["m1"]; power-off d3; power-off m1; follow-advice'
  - status 11; never recover
the plan says that the managers which are left were given up:
  - 'swarm-ha: power-off m1; power-off m3; follow-advice; power-on m1; power-on m3; replace-disk m2'
  - recover RB0541
a backup that is newer than the managers which are left is restored beside them:
  - 'swarm-ha: power-off m1; power-off m3; follow-advice; power-on m1; power-on m3; backup create; replace-disk m2'
  - status RB0541; restore 0 restore.swarm@m2; status RB0540
DTR trusts UCP again after a restore has brought back an older CA:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; replace-disk m1; replace-disk m2; replace-disk m3; stop-replica d2'
  - restore restore.ucp; dtr.login
a repair puts the replica of a killed join back into NGINX:
  - 'dtr-ha: set loadBalancer.kind "nginx"; apply; next-run killed 20 0; replace-disk d3; follow-advice'
  - abandon 0; converge 0 loadBalancer.configure@lb1
a stopped manager that has left the playbook is started for an upgrade:
  - 'swarm-ha: set swarm.managers ["m2","m3","m4"]; apply; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; stop m1 docker'
  - apply 0 docker.engine@m1 docker.upgrade@m2
a stopped host outside the swarm does not block the repair of DTR:
  - 'dtr-ha: power-off d2; follow-advice; replace-disk d1; power-on d2; stop d2 docker'
  - recover dtr-majority-loss 0 dtr.repair@d3
a collection that cannot be planned again can be given up:
  - 'registry-ha: next-run link-lost 17 0; collect; replace-disk r1'
  - collect 17; abandon 0
the drill of a lost replica is refused on a host that has left the replicas:
  - 'dtr-ha: set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d4"}]; apply --prune; follow-advice; drill dtr-replica-loss'
  - drill run 10 RB0953; never drill run 15
a finished drill releases the host that was down at its end:
  - 'dtr-ha: set loadBalancer.hosts ["lb2"]; next-run host-dies 23 0; apply --prune; drill dtr-replica-loss'
  - drill run 0; drill resume 0; never lock break
a locked manager that was removed does not block a quorum recovery:
  - 'swarm-ha: set swarm.autolock true; apply; power-off m1; follow-advice; set swarm.autolock false; follow-advice; replace-disk m2; power-on m1'
  - recover swarm-quorum-loss 0 docker.refound@m3
a forgotten balancer with the shared address does not block a restore:
  - 'registry-ha: without-record; storage-full; set loadBalancer.hosts ["lb1","lb3"]; set registry.certificates null; apply --prune; replace-disk lb1; pause-uploads; lose-storage'
  - restore 0 RB0639 restore.images; never RB1122
no UCP is installed on a removed manager while the last one is off:
  - 'dtr-ha: power-off m1; follow-advice; replace-disk m2; power-off m3; power-on m1; apply --without m3'
  - apply --without m3 12; never ucp.install
a former balancer is pruned although its configuration was deleted:
  - 'registry-ha: set loadBalancer.hosts ["lb1","lb3"]; follow-advice; delete-file lb3 /etc/keepalived/keepalived.conf; set loadBalancer.hosts ["lb2"]'
  - apply --prune 0 loadBalancer.addressGone@lb3
a member that never started does not pin the registry to its export:
  - 'registry-ha: storage-down; set storage.url "nfs://198.51.100.41/export/registry"; replace-disk r3; set registry.hosts ["r3","r4"]; apply --prune'
  - apply --prune 15; person edits storage; converge 0 registry.member@r3; never restore
a drill breaks nothing while its rule to abort already holds:
  - 'dtr-ha: set ucp.managers ["m1"]; follow-advice; drill ucp-manager-loss'
  - drill run 18; never fault.drill.stopEngine
the drill of a manager's loss stops a present manager:
  - 'dtr-ha: set ucp.managers ["m1","m2","m4"]; follow-advice; drill ucp-manager-loss'
  - drill run 0 fault.drill.stopEngine@m4
no drill starts while a manager that has left the playbook is down and still votes:
  - 'dtr-ha: set ucp.managers ["m1","m2","m4"]; apply; stop m3 docker; drill ucp-manager-loss'
  - drill run 12; never fault.drill.stopEngine
no drill starts while a manager is missing from the swarm:
  - 'dtr-ha: power-off m2; follow-advice; power-on m2; drill ucp-manager-loss'
  - drill run 12
every key of own steps is carried out:
  - 'steps: set vars.swappiness 30; set vars.users ["ann","bob"]; set vars.server "1.pool.example.org"; set vars.motd "Closed"; rotate APP_PASSWORD; apply'
  - apply 0 step.sysctl step.user
a swarm with autolock gets its quorum back:
  - 'swarm-ha: set swarm.autolock true; apply; power-off m2; power-off m3; follow-advice'
  - recover swarm-quorum-loss 0 docker.refound@m1
a restore warns that the raft log cannot come back on successors:
  - 'swarm-ha: backup create; successor m1 m6; successor m2 m7; successor m3 m8'
  - restore 0 RB0590 restore.newSwarm@m6
a new swarm gets the configs that were made by hand:
  - 'volumes: replace-disk m2; set swarm.managers ["m1"]; follow-advice; successor m1 m1'
  - restore 0 restore.newSwarm@m1 restore.objects@m1
a new swarm gets the newest configs, although an earlier set has a usable raft log:
  - 'swarm-ha: backup create; successor m3 m6; follow-advice; successor m6 m6; lose-all-hosts; set swarm.managers ["m3","m4","m5"]'
  - restore 0 restore.newSwarm@m3 restore.objects@m3
a swarm with autolock is restored:
  - 'swarm-ha: set swarm.autolock true; apply; backup create; lose-all-hosts'
  - restore 0 restore.swarm
labels, availability and autolock of a swarm are set:
  - 'swarm-ha: set swarm.nodes.w1.labels.disk "hdd"; set swarm.nodes.m2 {"availability":"drain"}; set swarm.autolock true; apply'
  - apply 0 swarm.node@w1 swarm.node@m2 swarm.autolock
the settings of the open registry are changed:
  - 'registry-ha: set registry.version "2.9"; set registry.uid 5001; set registry.users.bob "env:BOB_PASSWORD"; set registry.foreignLayers ["https://layers.example.com/"]; set loadBalancer.address "198.51.100.6"; rotate ALICE_PASSWORD; apply'
  - apply 0 registry.member
DTR is upgraded, and its settings are changed:
  - 'dtr-ha: set dtr.version "2.7.8"; set ucp.config {"auth":{"default_new_user_role":"viewonly"}}; set storage.options "rw,nfsvers=4.1,lookupcache=positive"; set loadBalancer.ucp.port 9443; apply'
  - apply 0 dtr.upgrade
own steps restart the members of a registry:
  - 'registry-ha: own-steps 1; apply'
  - apply 0 step.service
a rollback takes back a join:
  - 'dtr-ha: set ucp.workers ["w1","w2","d4"]; apply; rollback'
  - apply 0 ucp.join@d4; rollback 0
a swarm starts empty after a reset:
  - 'swarm-ha: reset'
  - reset 0; apply 0 swarm.init
a restore tells that the administrator's password has changed since the backup:
  - 'dtr-ha: rotate UCP_ADMIN_PASSWORD; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 15 restore.ucp; RB0845; person password; ucp.join@m1; never ucp.scheduling
status reports that DTR's storage is full:
  - 'dtr-ha: storage-full; follow-advice'
  - status 18
the registry does not move to a storage without its images:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; apply'
  - apply 12 RB1057
a restart is still owed after a run has failed:
  - 'steps: set vars.release 2; next-run fails 4 0; apply'
  - apply 15; apply 0 step.command
a backup does not take the place of an export that has outlived the hosts:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; lose-all-hosts'
  - status RB1057; person edits; never RB0552 registry.member
nothing is advised for a manager that is off and already removed:
  - 'swarm-ha: power-off m1; follow-advice'
  - recover swarm-manager-loss 0 swarm.strike; status 11
no recovery is advised that a former balancer refuses:
  - 'registry-ha: without-record; set loadBalancer.hosts ["lb1","lb3"]'
  - status RB0639; never recover lb-loss 12
status advises nothing while a run waits for its host:
  - 'steps: set vars.release 2; next-run host-dies 1 0; follow-advice'
  - apply 17; resume 0; never status 11 next:resume; never abandon
logins are moved without waiting for a replica that DTR has dropped:
  - 'dtr-ha: power-off d2; replace-disk d1; set loadBalancer.ucp.port 9443; follow-advice'
  - recover site-rejoin 0 dtr.join@d2; never 15 dtr.login
the plan foresees that logins return to a balancer with a new port and a new certificate:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; set loadBalancer.ucp.port 9443'
  - apply 0 ucp.recertify dtr.balanceLogins
a rebuilt DTR host gets its NFS client when it rejoins with a manager:
  - 'dtr-ha: power-off m3; follow-advice; replace-disk d1; set dtr.replicas.1.httpsPort 4443'
  - recover site-rejoin 0 storage.client@d1; never recover storage-loss
a run that is rolled back after a failure is not offered for a resume:
  - 'registry-ha: next-run host-dies 18 4; follow-advice; collect; power-on r2; delete-file r3 /etc/systemd/system/docker-registry.service; resume'
  - resume 15 undo:registry.close; never resume 13
an upgrade is not resumed on a swarm whose engines were stopped since:
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; next-run host-dies 25 0; apply; stop-engines'
  - converge 0 docker.engine@m1; never resume
a repair is not resumed while the storage is away:
  - 'dtr-ha: wipe-replica d3; next-run killed 1 0; apply; storage-down; follow-advice'
  - never resume 15 dtr.remove
an apply is not resumed while the logins lack their balancer:
  - 'dtr-ha: set ucp.sans ["one.example.com"]; next-run hangs 0 0; apply; replace-disk lb1'
  - converge 0 loadBalancer.configure; never resume
a backup is planned anew after an edit that changes only the playbook's text:
  - 'registry-ha: next-run link-lost 2 0; power-off r3; backup create; power-on r3; set registry.uid 5000'
  - resume --replan 0 backup.papers
a lost replica is removed although logins work again by themselves:
  - 'dtr-ha: power-off m1; power-off m2; power-off d1; follow-advice'
  - recover ucp-quorum-loss 0 docker.refound; recover dtr-node-loss 0 dtr.remove; never recover 15
nobody waits for a replica that DTR has dropped:
  - 'dtr-ha: power-off d3; follow-advice; stop-engines'
  - converge 0 docker.engine@m1; recover site-rejoin 0 dtr.join@d3
nobody waits for a replica whose containers are gone:
  - 'dtr-ha: next-run host-dies 18 0; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply --prune; wipe-replica d2'
  - resume --replan 0 dtr.join@d2; never resume 15
a reset does not explain an empty storage:
  - 'registry-ha: reset; lose-storage'
  - status RB1120 next:restore; restore 0 restore.images
status never advises to begin a reset:
  - 'swarm-ha: next-run link-lost 0 8; reset'
  - abandon 0; never docker.leave
keepalived is stopped on a balancer that has lost its configuration:
  - 'registry-ha: set loadBalancer.address null; delete-file lb1 /etc/keepalived/keepalived.conf'
  - apply --prune 0 loadBalancer.addressGone@lb1
the backup records of managers that are about to leave count:
  - 'swarm-ha: replace-disk m1; apply; set swarm.managers ["m1","m4","m5"]; apply --prune'
  - apply --prune 0 swarm.leave@m2; never --prune 12
a rollback does not demote a manager while another is dead:
  - 'swarm-ha: replace-disk m1; apply; replace-disk m3; rollback'
  - rollback 12; never undo:swarm.join
images that are missing after a reset and a new apply are restored:
  - 'registry-ha: pause-uploads; lose-storage; reset; apply'
  - apply 0 RB1120; restore 0 restore.images
a manager whose engine is off gets the new authority too:
  - 'dtr-ha: stop m3 docker; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply'
  - apply 0 docker.engine@m3 ucp.recertify@m3 dtr.balanceLogins
a repair leaves the logins to the apply that gives all managers one authority:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.certificates null; set ucp.managers ["m1","m2","m4"]; apply --prune; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; wipe-replica d2'
  - converge 0 dtr.join@d2; never converge dtr.balanceLogins
a rebuilt manager gets the new authority too:
  - 'dtr-ha: replace-disk m1; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply'
  - apply 0 ucp.join@m1 ucp.recertify@m1 dtr.balanceLogins
status gives up a run that has no quorum to go on with:
  - 'swarm-ha: set swarm.nodes.w1.availability "drain"; set swarm.nodes.w2.availability "drain"; next-run killed 1 0; apply; replace-disk m2; replace-disk m3'
  - abandon 0; recover swarm-quorum-loss 0; never resume
keepalived's files are removed from a balancer that has lost its configuration:
  - 'registry-ha: stop lb2 keepalived; delete-file lb2 /etc/keepalived/keepalived.conf; set loadBalancer.address null'
  - apply --prune 0 loadBalancer.addressGone@lb2
the loss of a site waits for no healthy replica while the storage is down:
  - 'dtr-ha: power-off m1; power-off m2; power-off d1; power-off lb1; storage-down; recover dc-loss --give-up m1,m2,d1,lb1; follow-advice'
  - recover dc-loss docker.refound; never resume
the loss of a site joins no replica on a host that is no node yet:
  - 'dtr-ha: power-off m1; power-off d1; replace-disk d2; follow-advice'
  - recover dtr-node-loss 0 dtr.join@d2; never status next:apply next:recover:dtr-node-loss
a worker that was removed while its engine was off is started before its join is planned:
  - 'swarm-ha: stop w2 docker; set swarm.workers ["w1"]; apply --prune; follow-advice; set swarm.workers ["w1","w2"]; apply'
  - apply 0 docker.engine@w2 swarm.join@w2; never apply 15; never converge 15
a run that would wait at the balancer for a stopped replica gets a new plan:
  - 'dtr-ha: drain-by-hand d1; next-run killed 1 0; apply; stop-replica d2'
  - resume --replan 0 dtr.start@d2; never resume 15
a replica that was removed while its engine was off is started before its join is planned:
  - 'dtr-ha: apply; backup create; next-run ctrl-c 7 0; drill dtr-majority-loss'
  - recover site-rejoin 0 dtr.join@d2; never apply 15; never converge 15
a start that would wait for logins through a lost balancer gets a new plan:
  - 'dtr-ha: next-run killed 2 0; stop-engines; apply; replace-disk lb1'
  - resume --replan 0 docker.engine@d1; never resume 15
a recovery that would wait at a stopped cluster is not resumed:
  - 'dtr-ha: next-run host-dies 2 0; storage-down; recover storage-loss; stop-engines'
  - abandon 0; never resume 15 dtr.restart
own steps read the unlock key before they restart one of two managers:
  - 'swarm-ha: without-record; power-off m2; own-steps 2; set swarm.autolock true; follow-advice; apply --without m2'
  - apply --without m2 0 swarm.autolock step.service@m3; never swarm-locked
a run that would start a replica on a stopped engine gets a new plan:
  - 'dtr-ha: stop-replica d2; next-run hangs 0 0; apply; stop-engines'
  - resume --replan 0 docker.engine@d2; never resume 17
a run that lacks the start of a replica gets a new plan:
  - 'dtr-ha: next-run killed 19 11; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply --prune; stop-replica d1'
  - resume --replan 0 dtr.start@d1; never resume 15
a manager that a repair has joined with UCP's leftovers can be upgraded:
  - 'dtr-ha: replace-disk m3; apply --prune; rollback; set ucp.version "3.3.2"'
  - converge 0 ucp.join@m3; apply 0 ucp.upgrade@m1:3.3.2; never apply 15
a manager that has left the swarm joins after the upgrade of UCP:
  - 'dtr-ha: replace-disk m3; apply --prune; rollback; set ucp.version "3.3.2"; apply'
  - apply 0 ucp.upgrade@m1:3.3.2 ucp.join@m3; never apply 15; never converge 15
the plan foresees that logins are balanced once NGINX has a manager again:
  - 'dtr-ha: set loadBalancer.kind "nginx"; set dtr.replicas [{"host":"d1"}]; follow-advice; reset'
  - apply 0 ucp.install@m1 dtr.balanceLogins@d1
a repair of DTR does not wait for a storage that is known to be away:
  - 'dtr-ha: storage-down; replace-disk d2; power-off d1; follow-advice'
  - converge 0 dtr.remove; never recover dtr-majority-loss
a drill does not refill an emptied storage while the playbook names another one:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; pause-uploads; lose-storage; drill registry-lb-loss'
  - drill 12 RB1057; restore 0 restore.images@r1
a new plan frees a host that has left the playbook:
  - 'registry-ha: own-steps 2; next-run killed 3 0; apply; set registry.hosts ["r1","r2"]; set loadBalancer.registry.port 443'
  - resume --replan 0 registry.remove@r3
a start of a replica that has hung is repeated at once:
  - 'dtr-ha: stop-replica d2; next-run hangs 0 0; apply; wipe-replica d1'
  - apply 17 dtr.start@d2; resume dtr.start@d2
a push into a wiped storage does not hide the loss:
  - 'registry-ha: backup create; lose-storage; follow-advice'
  - restore 0 restore.images
a loss that no backup can repair stays known until a person accepts it:
  - 'registry-ha: lose-backups; lose-storage'
  - converge 0 RB1122; status 18 RB1123; person accepts; status 0
a site that was given up stays off when the rest is started:
  - 'dtr-ha: power-off m1; power-off m2; power-off d1; power-off d2; follow-advice; power-on m1; power-on m2; power-on d1; power-on d2; stop-engines'
  - status RB1127; converge 0 docker.engine@m3; recover site-rejoin 0 docker.engine@d1 ucp.rejoin@m1; never apply docker.engine@d1; never converge docker.engine@d1
a resumed collect that fails is undone on the other members:
  - 'registry-ha: next-run killed 3 0; collect; next-run fails 20 0; resume'
  - resume 16 registry.close@r3 undo:registry.close@r1
an undo that keeps failing is given up:
  - 'registry-ha: set registry.users.bob "env:BOB_PASSWORD"; set registry.uid 5000; follow-advice; next-run host-dies 8 6; set registry.version "2.8"; set registry.users.bob null; stop r3 docker-registry; delete-file r2 /etc/systemd/system/docker-registry.service; collect'
  - status next:abandon; apply 0 registry.member@r2
a collect that fails on one member leaves the others taking pushes:
  - 'registry-ha: delete-file r2 /etc/systemd/system/docker-registry.service; collect'
  - collect 15 undo:registry.close@r1
the failback of a drill starts no majority of dropped replicas:
  - 'dtr-ha: drill dtr-majority-loss'
  - drill run 0 failback.docker.engine@d2
no run is resumed that would wait for a quorum which DTR has lost:
  - 'dtr-ha: next-run killed 1 1; stop-replica d3; apply; wipe-replica d2; wipe-replica d1'
  - status next:abandon; recover dtr-majority-loss 0 dtr.repair@d3; never resume
a new plan that is killed leaves no lock on a host that has left the playbook:
  - 'registry-ha: set registry.port 5001; next-run host-dies 1 0; apply; set registry.hosts ["r2","r3","r4"]; power-on r1; next-run killed 1 0; follow-advice'
  - resume --replan 137; resume 0 registry.remove@r1
logins leave the balancer before a manager with another CA joins:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.certificates null; set ucp.managers ["m1","m2","m3","m4","m5"]'
  - apply 0 dtr.reconfigure@d1:before-joins ucp.join@m4; never dtr.login
an install after a reset says that the move of the logins interrupts clients:
  - 'dtr-ha: reset'
  - apply 0 dtr.install dtr.balanceLogins
no balancer is recovered for a port that no member has yet:
  - 'registry-ha: without-record; set loadBalancer.hosts ["lb2"]; follow-advice; set registry.port 5001; replace-disk lb2'
  - apply 0 registry.member loadBalancer.address@lb2; never recover lb-loss
the plan says that clients are switched to all new members:
  - 'registry-ha: without-record; replace-disk r3; set registry.hosts ["r3","r4"]'
  - apply 0 RB1058 registry.member@r3
a volume is restored although the manager of its backup is wiped too:
  - 'volumes: replace-disk m3; replace-disk w1'
  - restore 0 swarm.join@m3 volume.restore@w1; never restore.swarm
a new constraint is deployed before an upgrade drains the node with the data:
  - 'volumes: set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; without-pins; set stacks.store.variables.UPLOADS_ON "node.hostname == w2"; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}'
  - apply --only 0 stack.deploy; apply 0 docker.upgrade@w2
a stack that was removed by hand comes back at its data:
  - 'volumes: remove-stack; set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; apply'
  - apply 0 stack.deploy; never RB1444
the loss of a volume is noticed although its stack was removed by hand:
  - 'volumes: remove-stack; delete-volume w2 store_uploads'
  - restore 0 stack.deploy volume.restore@w2
a volume is backed up and watched on a node that has left the playbook:
  - 'volumes: set swarm.workers ["w2","w3"]; apply; backup create; delete-volume w1 store_orders; apply; set swarm.workers ["w1","w2","w3"]'
  - backup create 0 backup.data@w1; apply 12 RB1443
a recovery lets no node join on which a service would start without its volume:
  - 'volumes: power-off m3; follow-advice; replace-disk w1'
  - recover site-rejoin 0 swarm.rejoin@m3; restore 0 swarm.join@w1 volume.restore@w1
no balancer is recovered for a scheme that no member has yet:
  - 'registry-ha: set registry.certificates null; set storage.url "nfs://198.51.100.41/export/registry"; replace-disk lb2'
  - apply 12 RB1057; apply 0 registry.member; never recover lb-loss
no balancer is recovered for a manager whose CA DTR does not trust:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; without-record; set ucp.certificates null; set ucp.managers ["m2","m3","m4"]; set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; replace-disk m3; recover ucp-manager-loss'
  - recover ucp-manager-loss 0 ucp.join@m4; never recover lb-loss
no balancer is recovered for another port than that of DTR's logins:
  - 'dtr-ha: without-record; set loadBalancer.ucp.port 9443; set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d4"}]; drain-by-hand d2'
  - status RB0855; apply --prune 0 dtr.reconfigure; never recover lb-loss
a balancer without a standby keeps the address while its program is replaced:
  - 'registry-ha: set loadBalancer.kind "nginx"; replace-disk lb1'
  - apply 0 loadBalancer.configure@lb2
an install after a reset announces the move of the logins if only the backups tell of a registry:
  - 'dtr-ha: reset; replace-disk lb1; set storage.url "nfs://198.51.100.41/export/dtr"'
  - apply 0 dtr.install dtr.balanceLogins
an install after a reset announces the move of the logins behind a new balancer too:
  - 'dtr-ha: reset; replace-disk lb1'
  - apply 0 dtr.install dtr.balanceLogins
a rollback does not wait for hosts that were reinstalled:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; lose-all-hosts; rollback'
  - rollback 12; restore 0
no restart costs the quorum that a plan without a silent member brings back:
  - 'service: power-off w1; replace-disk w2; set vars.server "2.pool.example.org"; follow-advice'
  - converge 0 step.service@w2; apply 0 step.service@w3 step.service@w1
a service without a quorum starts its stopped members first:
  - 'service: set vars.server "2.pool.example.org"; stop w1 chrony; replace-disk w3; apply'
  - apply 0 step.package@w3 step.service@w2
a stack that was removed by hand comes back stopped until its dump is loaded:
  - 'volumes: remove-stack; delete-volume w1 store_orders'
  - restore 0 stack.deploy volume.restore@w1 volume.start
a backup is planned although the first manager is wiped, and a volume lies on an unlisted node:
  - 'volumes: set swarm.workers ["w2","w3"]; apply; replace-disk m1; backup create'
  - backup create 12 RB0868
a stop in doubt is repeated without a long wait:
  - 'volumes: next-run hangs 2 0; restore --volume store_uploads; resume'
  - restore 17 volume.stop; resume volume.stop
the record of a volume outlives its stack, and a stopped node that has left the playbook:
  - 'volumes: remove-stack; set swarm.workers ["w2","w3"]; stop w1 docker; set stacks.store.variables.ORDERS_ON "node.hostname == w2"'
  - status RB1442; converge 0 stack.deploy; never volume.restore
a volume that was recreated before its stack was removed is restored:
  - 'volumes: delete-volume w1 store_orders; remove-stack'
  - restore 0 stack.deploy volume.restore@w1
no apply ends well while a service has left its stopped, unlisted node:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; apply; set swarm.workers ["w2","w3"]; stop w1 docker; apply'
  - apply 12 RB1442
a restore deploys no removed service away from its intact volume:
  - 'volumes: remove-stack; delete-volume w2 store_uploads; set stacks.store.variables.ORDERS_ON "node.hostname == w2"'
  - status RB1446; restore 0 volume.restore@w2; never volume.restore@w1
a volume that was restored after the backup outlives the managers:
  - 'volumes: restore --volume store_orders; days-pass 1; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 restore.swarm; never restore.swarm@m3 volume.restore@w1
the engine of a node with a volume is started before the plan is made:
  - 'volumes: stop w1 docker; delete-volume w1 store_orders; apply'
  - apply 12 RB1443 docker.engine@w1
a drain that would keep a pinned database down is refused:
  - 'volumes: set swarm.nodes.w1.availability "drain"; apply'
  - apply 12 RB1442
a restore drains no node with an intact volume:
  - 'volumes: replace-disk w2; set swarm.nodes.w1.availability "drain"'
  - restore 0 volume.restore@w2; never restore 15
status advises no apply that would only wait for a service without a node:
  - 'volumes: reset; lose-backups; set swarm.workers ["w2","w3"]; apply'
  - status next:explain:RB1320
a rollback takes no worker out that a recovery has joined again:
  - 'volumes: replace-disk m1; power-off w1; follow-advice; power-off w2; power-on w1; follow-advice; power-on w2; rollback'
  - recover site-rejoin 0 swarm.join@w1; never undo:swarm.join@w1
a volume that is seen to be lost refuses apply although another host is away:
  - 'volumes: replace-disk w2; stop m1 docker; stop m2 docker; power-off w1; apply --without w1'
  - apply --without w1 12 RB1443; never apply swarm.join@w2; never converge swarm.join@w2
two lost volumes each come back from the newest set that has their data:
  - 'volumes: delete-volume w1 store_orders; days-pass 1; backup create; delete-volume w2 store_uploads; replace-disk w1'
  - restore --volume store_uploads 0; restore 0 volume.restore@w1
the engine of a wiped node is started to see whether its volume is lost:
  - 'volumes: replace-disk w1; power-off m3; recover swarm-manager-loss --give-up m3; stop w1 docker; power-on m3'
  - recover power-cut 0 docker.engine@w1; never converge 12; restore 0 volume.restore@w1
status answers although the engines are stopped and the only listed manager is away:
  - 'volumes: set swarm.managers ["m1"]; stop-engines; power-off m1; follow-advice'
  - status
a killed backup is not resumed on stopped engines:
  - 'swarm-ha: next-run killed 4 1; backup create; stop-engines; follow-advice'
  - converge 0 docker.engine@m1; never resume 15
NGINX passes over a replica that is gone:
  - 'dtr-ha: set loadBalancer.kind "nginx"; follow-advice; wipe-replica d1'
  - converge 0 dtr.join@d1
apply warns of a name that the playbook's own certificate lacks:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; set ucp.sans ["one.example.com"]; apply'
  - apply 0 RB0216; person does without a name
status asks from the balancer when no member of the registry answers:
  - 'registry-ha: set loadBalancer.kind "nginx"; follow-advice; power-off r1; power-off r2; power-off r3; follow-advice'
  - status 11
a host that got no further than the package starts no registry at boot:
  - 'registry-ha: storage-full; set registry.hosts ["r1","r2","r3","r4"]; apply; reboot r4; set registry.hosts ["r1","r2","r3"]'
  - apply 15 registry.install@r4
a restored replica gets no clients before it has its export:
  - 'dtr-ha: set storage.options "rw,nfsvers=4.1,lookupcache=positive"; follow-advice; wipe-replica d1; wipe-replica d2; wipe-replica d3'
  - restore 0 restore.dtr restore.export
a restore leaves NGINX's servers in the playbook's order:
  - 'dtr-ha: set dtr.replicas [{"host":"d1"}]; set loadBalancer.kind "nginx"; apply --prune; wipe-replica d1; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}'
  - restore 0 restore.dtr; apply 0 ucp.recertify; never restore ucp.recertify
a restore announces that surviving workers lose the tasks that the set lacks:
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 restore.swarm stack.deploy
no plan takes a server for up that a balancer, started early, has yet to check:
  - 'dtr-ha: power-off m3; replace-disk lb1; stop-replica d1; wipe-replica d2; follow-advice'
  - recover dtr-login-loss 0 loadBalancer.configure@lb1:start
a plan that starts the balancer early shows the move of the logins behind it:
  - 'dtr-ha: without-record; set loadBalancer.kind "nginx"; apply; replace-disk lb1; stop-engines; set dtr.externalUrl "https://registry.example.com"; apply'
  - apply 0 loadBalancer.configure@lb1:start dtr.balanceLogins
no start waits for a leader with a manager that the stopped one has dropped:
  - 'swarm-ha: power-off m1; replace-disk m3; follow-advice; stop-engines; replace-disk m3; power-on m1'
  - converge docker.engine@m2; recover swarm-quorum-loss 0; never apply 15; never converge 15
a repair asks the survivor on the port that it has:
  - 'dtr-ha: set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d3"},{"host":"d4"},{"host":"d5"}]; apply; set dtr.replicas.0.httpsPort 4443; power-off d3; power-off d4; power-off d5; follow-advice'
  - recover 0 dtr.repair@d1
a repair does not wait for a storage that the playbook no longer names:
  - 'dtr-ha: storage-down; set storage.url "nfs://198.51.100.41/export/dtr"; power-off d2; power-off d3; follow-advice'
  - recover dtr.repair@d1; never abandon
managers that have left the playbook still count as holding the swarm's state:
  - 'volumes: without-record; set swarm.managers ["m1"]; follow-advice; replace-disk m1'
  - status RB1210; converge 0 swarm.join@m1
a restore goes ahead although the engines of the empty managers are stopped:
  - 'volumes: lose-all-hosts; next-run fails 16 0; restore; stop-engines'
  - restore 0 restore.swarm volume.restore
a stranded service is tied to its node before that is drained:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; restore --volume store_orders --to w2; apply; without-pins; reschedule w1 store_orders; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}'
  - status RB1444 next:plan; apply 12 RB1442; apply --only store 0; apply 0 docker.upgrade@w2
the copy that a move has left behind is used again when the moved volume is lost:
  - 'volumes: set stacks.store.variables.UPLOADS_ON "node.role == worker"; restore --volume store_uploads --to w1; follow-advice; replace-disk w1; power-cut; set stacks.store.variables.UPLOADS_ON "node.hostname == w2"'
  - restore 0 volume.restore@w2
a volume comes back from a set that is marked only for another one:
  - 'volumes: days-pass 1; delete-volume w2 store_uploads; backup create; restore --volume store_orders'
  - restore --volume store_orders 0
a backup that began before a volume was lost is not finished:
  - 'volumes: days-pass 1; next-run killed 1 0; backup create; delete-volume w2 store_uploads'
  - abandon 0; restore 0 volume.restore@w2; never resume
the images that were pushed after a loss come back from the marked set:
  - 'registry-ha: lose-storage; days-pass 1; backup create; lose-storage'
  - restore 0 restore.images; restore 0 restore.images
a run with own steps waits for the repair of a member that has stopped since:
  - 'registry-ha: own-steps 1; next-run killed 5 0; apply; stop r2 docker-registry'
  - converge 0 registry.member@r2; never resume
a half-done removal of a replica does not wait for a stopped balancer:
  - 'dtr-ha: replace-disk d3; next-run killed 14 0; apply; stop lb1 haproxy'
  - resume --replan 0 dtr.join@d3; never resume 17
an installer that has outlived its run is waited for:
  - 'dtr-ha: replace-disk d3; next-run killed 17 0; apply'
  - resume 0; never abandon; never resume --replan
a run is resumed although its own changes have outdated the backup:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; next-run killed 7 0; apply --prune'
  - resume 0 swarm.leave@m3; never abandon
a rollback warns of a lost volume, and goes on:
  - 'volumes: set stacks.store.variables.TAG "17"; apply; delete-volume w2 store_uploads; rollback'
  - rollback 0 RB1443 undo:stack.deploy; restore 0 volume.restore@w2
a rollback says that a service may start without its volume:
  - 'volumes: set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; without-pins; set stacks.store.variables.UPLOADS_ON "node.hostname == w2"; apply; power-off w2; rollback'
  - rollback 0 undo:stack.deploy
a restore announces the release that it deploys over the set's:
  - 'volumes: set stacks.store.variables.TAG "17"; apply; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 restore.swarm stack.deploy
the restore of a repair releases no edit that the surviving tasks lack:
  - 'volumes: replace-disk m1; replace-disk m2; replace-disk m3; set stacks.store.variables.TAG "17"'
  - restore 0 restore.swarm; apply 0 stack.deploy; never restore stack.deploy
a worker that is newer than the set joins the restored swarm:
  - 'volumes: set swarm.workers ["w1","w2","w3"]; apply; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 restore.swarm swarm.join@w3; never restore 15
a restore announces that workers leave the lost swarm:
  - 'volumes: set swarm.managers ["m1"]; apply --prune; replace-disk m1'
  - restore 0 restore.leave@w1
a removed worker whose volume is lost leaves its old swarm, and joins with the restore:
  - 'volumes: replace-disk m1; power-off w1; follow-advice; delete-volume w1 store_orders; power-on w1'
  - recover site-rejoin 0 restore.leave@w1; restore 0 volume.restore@w1
status does not call a swarm down that unlisted managers lead:
  - 'volumes: set swarm.managers ["m1"]; follow-advice; stop m1 docker'
  - recover power-cut 0 docker.engine@m1
status asks from a wiped member when the balancers are silent too:
  - 'registry-ha: replace-disk r1; power-off r2; power-off r3; power-off lb1; power-off lb2; follow-advice'
  - status 11
a former balancer names the current one whose keepalived has lost its configuration:
  - 'registry-ha: delete-file lb1 /etc/keepalived/keepalived.conf; set loadBalancer.address null; set loadBalancer.hosts ["lb1"]'
  - apply --prune 0 loadBalancer.addressGone@lb1
collect starts no registry that was reset:
  - 'registry-ha: reset; collect'
  - collect 12 RB1064
the mount options change in the run that mends DTR's logins:
  - 'dtr-ha: set storage.options "rw,nfsvers=4.1,lookupcache=positive"; stop lb1 haproxy; stop-replica d1; stop d2 docker; apply'
  - apply 0 dtr.reconfigure@d1:mount
a backup is not resumed while DTR has no quorum:
  - 'dtr-ha: next-run killed 1 0; backup create; stop-replica d1; stop-replica d2'
  - never resume 15
a whole restore takes a volume from a later set that is marked for another:
  - 'volumes: delete-volume w1 store_orders; days-pass 1; backup create; remove-stack; replace-disk w2'
  - restore 0 volume.restore@w1 volume.restore@w2
a backup does not take the place of a wiped export that got new images:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; lose-storage; days-pass 1; lose-all-hosts'
  - status RB1057; person edits; never RB0552 registry.member
a reset stops a member whose unit was deleted:
  - 'registry-ha: delete-file r2 /etc/systemd/system/docker-registry.service; reset'
  - reset 0 registry.remove@r2
a former member is pruned although its unit was deleted:
  - 'registry-ha: delete-file r2 /etc/systemd/system/docker-registry.service; set registry.hosts ["r1","r3"]; apply; apply --prune'
  - apply 0 registry.remove@r2
a recovery gives the members no new scheme without the balancers:
  - 'registry-ha: without-record; set registry.certificates null; set loadBalancer.kind "nginx"; stop r2 docker-registry; recover registry-member-loss'
  - recover registry-member-loss 12 RB0862; apply 0 registry.member@r2 loadBalancer.configure; never recover lb-loss
no apply is resumed that would start a service without its lost volume:
  - 'volumes: set stacks.store.variables.TAG "17"; next-run killed 1 0; apply; replace-disk w2'
  - restore 0 volume.restore@w2; never resume 15; never resume 17
no backup is resumed that would wait for a manager with a new disk:
  - 'volumes: next-run host-dies 12 0; backup create; power-on m1; next-run controller-lost 0 0; replace-disk m3; follow-advice'
  - converge 0 swarm.join@m3; never resume 15
no upgrade drains a service off its volume while the playbook gives it no node:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; apply; set stacks.store.variables.ORDERS_ON "node.hostname == w4"; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; backup create; apply'
  - apply 12 RB1442
a restore does not replace a volume that a stopped engine hides:
  - 'volumes: set swarm.managers ["m1"]; apply --prune; backup create; days-pass 1; replace-disk m1; stop w2 docker'
  - recover power-cut 0 docker.engine@w2; restore 0 restore.swarm; never volume.restore@w2
managers that were given up do not say where a volume lies:
  - 'volumes: power-off m1; power-off m2; follow-advice; set stacks.store.variables.UPLOADS_ON "node.hostname == w1"; restore --volume store_uploads --to w1; delete-volume w2 store_uploads; power-on m1; power-on m2'
  - restore 0 volume.restore@w1; never status RB1443
a lost volume comes back into a swarm that was made anew:
  - 'volumes: reset; apply; replace-disk w2'
  - restore 0 volume.restore@w2; never RB0534
a resumed restore advises the images of a later marked set:
  - 'registry-ha: lose-storage; days-pass 1; backup create; lose-storage; next-run killed 9 0; repair; resume'
  - restore 137; resume 0; never resume --replan; restore 0 restore.images
no constraint is deployed that takes a database off its volume and gives it no node:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.hostname == w4"; apply'
  - apply 12 RB1442
two steps in doubt do not wait for each other:
  - 'volumes: next-run link-lost 4 5; restore --volume store_orders; next-run hangs 0 7; follow-advice'
  - resume 0; never resume 130
a third plan starts the node of a volume before its service is deployed:
  - 'volumes: replace-disk w2; power-off m2; recover swarm-manager-loss --give-up m2; remove-stack; stop-engines; set swarm.managers ["m1"]; power-on m2; apply'
  - apply 12 RB1443 docker.engine@w2
a former balancer does not keep a member from being recovered:
  - 'registry-ha: without-record; set loadBalancer.hosts ["lb1","lb3"]; replace-disk r2'
  - recover registry-member-loss 0 registry.member@r2
a prune deletes a former member's marker although the first member is a new machine:
  - 'registry-ha: set registry.hosts ["r2","r3"]; replace-disk r2; apply --prune; collect'
  - collect 0
status reports refused pushes although its test image is gone:
  - 'registry-ha: lose-storage; storage-full; follow-advice'
  - restore 15; status 18
a run that never began does not keep an earlier one from being resumed:
  - 'registry-ha: without-record; drain-by-hand r3; stop lb2 haproxy; next-run fails 11 2; set registry.hosts ["r2","r3","r4"]; storage-full; next-run host-dies 10 0; next-run second-operator 0 6; reboot r2; apply; follow-advice'
  - apply 15; apply 13; never resume 13
a restore leaves new mount options to the member's own step:
  - 'registry-ha: lose-storage; apply; set storage.options "nfsvers=4.1,hard,lookupcache=none"'
  - restore 0 restore.images@r1
collect restarts no member while another one is wiped:
  - 'registry-ha: replace-disk r2; replace-disk r3; collect'
  - collect 15 RB1064; never registry.close@r1
collect notes the loss of a wiped export although the playbook names another:
  - 'registry-ha: lose-storage; days-pass 1; set storage.url "nfs://198.51.100.41/export/registry"; collect'
  - collect 15 RB1122
the peers are asked right before a member's restart:
  - 'service: replace-disk w1; set vars.server "1.pool.example.org"; next-run host-dies 12 0; repair; power-on w1; resume'
  - converge step.service@w1:time-service; resume 0
status asks for a former storage that was away during the restore:
  - 'registry-ha: lose-all-hosts; storage-down; set storage.url "nfs://198.51.100.41/export/registry"; follow-advice'
  - restore 0 RB0552; status 18 RB0560; person copies; status 0
a member that returns with the storage that was given up follows the others:
  - 'registry-ha: storage-down; set storage.url "nfs://198.51.100.41/export/registry"; power-off r2; follow-advice'
  - restore 0 storage.leave@r1; converge 0 registry.member@r2; person copies
a backup names the export that it was made of, and not the one of a waiting edit:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; backup create; days-pass 1; lose-all-hosts; follow-advice'
  - restore RB0552; status 18 RB1057; person edits; never restore.images@r1
a killed collection does not keep pushes down until a redundant balancer is back:
  - 'registry-ha: next-run killed 10 0; collect; power-off lb2; follow-advice'
  - abandon; converge 0 registry.member@r1; never resume
a balancer that has lost its file does not make a repair carry out a new port:
  - 'registry-ha: set loadBalancer.kind "nginx"; delete-file lb1 /etc/haproxy/haproxy.cfg; set loadBalancer.registry.port 8443'
  - status 0; apply 0 loadBalancer.configure@lb1; never converge
a balancer is rebuilt for the port that was applied, and the edit waits:
  - 'registry-ha: set registry.port 5001; replace-disk lb2'
  - converge 0 RB1280 loadBalancer.configure@lb2; apply 0 registry.member@r1
a replica is replaced before a pending upgrade:
  - 'dtr-ha: set dtr.version "2.7.8"; wipe-replica d2'
  - converge 0 RB1280 dtr.join@d2; apply 0 dtr.upgrade
a recovery takes the playbook's replacement for a host that is gone:
  - 'swarm-ha: power-off m3; set swarm.managers ["m1","m2","m4"]; follow-advice'
  - never RB1280
a recovery goes through the applied managers while all those of the playbook are off:
  - 'dtr-ha: set ucp.managers ["m1"]; power-off d3; power-off m1; follow-advice'
  - recover dtr-node-loss 0 RB1280; never recover 12
a volume of a new swarm is not restored from before the reset:
  - 'volumes: days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; days-pass 1; backup create; reset; delete-volume w2 store_uploads; follow-advice; restore --volume store_uploads'
  - backup create 0; never backup RB1443
a backup follows the record if a pending edit would refuse it:
  - 'swarm-ha: set swarm.managers ["m2","m3","m4"]; follow-advice; set swarm.managers ["m1"]; backup create'
  - backup create 0 RB1280
replicas are started on the ports that were applied:
  - 'dtr-ha: stop-replica d1; set dtr.replicas.1.httpsPort 4443; stop-replica d3; replace-disk lb1'
  - converge 0 RB1280 dtr.start@d1
a stopped stage of a repair advises no resume, which a loss that it has revealed would refuse:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; lose-all-hosts; own-steps 1; power-off r3; next-run ctrl-c 2 0; follow-advice'
  - converge 130 storage.client@r1; status 11 RB1120; never resume
a killed backup from after a loss does not end that loss:
  - 'registry-ha: power-off r3; set loadBalancer.address "198.51.100.6"; replace-disk r3; next-run ctrl-c 7 0; lose-storage; replace-disk r1; apply --prune; set registry.port 5001; rollback; stop lb1 keepalived; set storage.options "nfsvers=4.1,hard,lookupcache=positive"; next-run controller-lost 16 0; own-steps 2; backup create; stop lb1 haproxy; rotate ALICE_PASSWORD; next-run ctrl-c 0 9; follow-advice'
  - backup create 137; restore 0
a drill recovers the member as it was applied:
  - 'registry-ha: set registry.hosts ["r1","r2"]; drill registry-member-loss; apply --prune; days-pass 40'
  - drill run 0 RB1280 recover.registry.member@r3
a resumed drill leaves out an edit from meanwhile:
  - 'registry-ha: set registry.hosts ["r3","r4"]; apply --prune; next-run killed 5 1; drill registry-member-loss; set registry.hosts ["r1","r2","r3"]'
  - drill resume 0 RB1280
status advises no recovery that only an unapplied edit calls for:
  - 'dtr-ha: set ucp.managers ["m1"]; set loadBalancer.kind "nginx"; power-off m1; follow-advice'
  - recover ucp-manager-loss 0 RB1280; never lb-loss
a service waits for its wiped node, and no backup takes an empty copy:
  - 'volumes: set stacks.store.variables.UPLOADS_ON "node.role == worker"; backup create; follow-advice; set backup.keep 1; replace-disk w2; backup create'
  - backup create 12 RB1445; restore 0 volume.restore@w2
a service stays with its data while the workers join a restored swarm:
  - 'volumes: set swarm.managers ["m1"]; set stacks.store.variables.ORDERS_ON "node.role == worker"; apply --prune; replace-disk m1'
  - restore 0 restore.leave@w1 restore.swarm; never volume.restore
a restore deploys a removed stack at its intact volume:
  - 'volumes: set stacks.store.variables.UPLOADS_ON "node.role == worker"; remove-stack; delete-volume w1 store_orders'
  - restore 0 stack.deploy volume.restore@w1; never volume.restore@w2
no service starts empty on a manager's return:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; set swarm.managers ["m1"]; follow-advice; stop-engines; next-run host-dies 1 1; set stacks.store.variables.ORDERS_ON "node.hostname == w2"; replace-disk w1; follow-advice; replace-disk m1; reschedule w3 store_uploads; follow-advice; rollback'
  - restore 0 volume.restore@w2
an untied service waits for its node during an upgrade:
  - 'volumes: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; set swarm.workers ["w2","w3"]; set swarm.managers ["m1"]; follow-advice; power-off w2; follow-advice; set stacks.store.variables.ORDERS_ON "node.role == worker"'
  - apply 0 RB1321 docker.upgrade@w1
a service of an earlier version is pinned by the next apply:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; apply; without-pins; apply; reschedule w2 store_orders'
  - apply 0 stack.pin; never RB1444
a refusal of new managers does not also advise to leave the swarm by force:
  - 'swarm-ha: set swarm.managers ["m1"]; apply --prune; set swarm.managers ["m3","m4","m5"]; apply --prune'
  - apply 12 RB1210; never apply RB0840
a refusal of new replicas names only its cause:
  - 'dtr-ha: set dtr.replicas [{"host":"d1"}]; follow-advice; set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; apply'
  - apply 12 RB0888; never apply RB0885
a stopped member that returns with a new secret is announced as interrupting:
  - 'registry-ha: stop r3 docker-registry; rotate REGISTRY_SECRET; apply'
  - apply 0 RB1058 registry.member@r3
a lost DTR gets the tags of a later set that lacks only layers:
  - 'dtr-ha: lose-storage; backup create; wipe-replica d1; wipe-replica d2; wipe-replica d3'
  - backup 0 RB1123; restore 15 restore.dtr; status 18 RB1123; status 0
an apply without changes writes no missing copy of a loss's note:
  - 'dtr-ha: next-run hangs 0 7; lose-storage; follow-advice'
  - converge 0 RB1122 acceptance.push; status 0 RB1122
the last keepalived is pruned without its configuration:
  - 'registry-ha: set loadBalancer.address null; replace-disk lb1; apply; delete-file lb2 /etc/keepalived/keepalived.conf'
  - apply --prune 0 loadBalancer.addressGone@lb2
a former balancer that no new one knows is named as the holder of the address:
  - 'registry-ha: set loadBalancer.hosts ["lb2"]; apply --prune; set loadBalancer.hosts ["lb1","lb3"]; apply'
  - apply 12 RB0639; never apply RB0635
the marker of a former member with a new disk blocks no collection:
  - 'registry-ha: set registry.hosts ["r1","r2"]; replace-disk r3; apply; collect'
  - apply 0; collect 0 registry.collect
members keep their scheme while no balancer answers:
  - 'registry-ha: set loadBalancer.hosts ["lb2"]; set registry.certificates null; power-off lb2; follow-advice'
  - status 11; apply --prune 0 registry.member; never --without registry.member
a new port behind a former balancer is announced as interrupting:
  - 'registry-ha: set loadBalancer.hosts ["lb2"]; set registry.port 5001'
  - client refused (registry.member); apply --prune 0 loadBalancer.addressGone@lb1
a resumed backup stops the service again that its cleanup has started:
  - 'volumes: set stacks.store.volumes.uploads.stop true; set swarm.managers ["m1"]; next-run host-dies 11 11; backup create'
  - backup 17 volume.stop; resume 0 volume.start volume.stop backup.data@w1 backup.data@w2
the start of a worker waits for a restore on other hosts:
  - 'volumes: stop w2 docker; next-run second-operator 1 0; restore --volume store_orders'
  - restore 0 volume.restore@w1; apply --lock-timeout 0 docker.engine@w2
the recovery from a power cut leaves a dropped replica stopped:
  - 'dtr-ha: power-off d2; follow-advice; days-pass 1; power-on d2; stop-engines; recover power-cut'
  - recover power-cut 0 docker.engine@d1; never power-cut docker.engine@d2
an upgrade does not wait for a rebuilt manager whose engine is stopped:
  - 'dtr-ha: next-run link-lost 17 11; stop-engines; set ucp.version "3.3.2"; replace-disk m1; replace-disk w2; apply --prune; stop-engines'
  - converge 0 docker.engine@m1; converge 0 ucp.strike; apply 0 ucp.upgrade
DTR is rebuilt from dropped replicas once its only member is lost:
  - 'dtr-ha: power-off d1; power-off d2; follow-advice; stop-engines; wipe-replica d3'
  - recover 0 dtr.repair@d3; status RB0885; recover dtr-majority-loss dtr.repair@d2
the recovery of a balancer sends no client to a port that no replica has yet:
  - 'dtr-ha: set dtr.replicas.1.httpsPort 4443; apply; without-record; set dtr.replicas [{"host":"d2"}]; recover lb-loss'
  - recover lb-loss 12 RB0862
the drill of a member's loss stops a present member:
  - 'registry-ha: set registry.hosts ["r1","r2"]; follow-advice; drill registry-member-loss'
  - drill 0 fault.drill.stopService@r2
a removed manager rejoins as the only one in the playbook:
  - 'swarm-ha: power-off m1; follow-advice; set swarm.managers ["m1"]'
  - recover site-rejoin 0 swarm.rejoin@m1
long advice leaves the screen of a cluster that is well short:
  - 'dtr-ha: without-record; set dtr.externalUrl "https://registry.example.com"; apply; set dtr.certificates {"ca":"files/ca.pem","cert":"files/dtr-cert.pem","key":"file:files/dtr-key.pem"}'
  - status 0 RB0216
a dropped replica stays off in a stopped cluster that has lost another one:
  - 'dtr-ha: power-off d3; follow-advice; days-pass 1; power-on d3; stop-engines; wipe-replica d1'
  - recover dtr-majority-loss 0 dtr.repair@d2; never apply docker.engine@d3; never converge docker.engine@d3
a dropped replica is not started to make a majority:
  - 'dtr-ha: stop-replica d3; power-off d3; follow-advice; days-pass 1; wipe-replica d1'
  - recover dtr-majority-loss 0 dtr.repair@d2; never dtr.start@d3
no start waits for a majority with a dropped replica that runs:
  - 'dtr-ha: power-off d1; follow-advice; days-pass 1; stop-engines; power-on d1; wipe-replica d3'
  - converge 0 docker.engine@d2; recover dtr-majority-loss 0 dtr.repair@d2
no start waits for a leader with one of the two managers that a recovery has left:
  - 'swarm-ha: power-off m1; replace-disk m2; follow-advice; power-off m3; power-on m1; stop-engines; follow-advice'
  - recover power-cut 0 docker.engine@m2; recover swarm-quorum-loss 0 docker.refound@m2
the recovery of a site without replicas does not wait for DTR:
  - 'dtr-ha: wipe-replica d2; replace-disk d3; power-off d1; power-off m2; recover dc-loss --give-up d1,m2; follow-advice'
  - recover dc-loss ucp.demote; never resume
a manager that a failed recovery has demoted is promoted again:
  - 'dtr-ha: next-run fails 5 0; drill ucp-manager-loss; reboot m3'
  - apply 0 ucp.join@m3; never converge ucp.join@m3
a pending upgrade of UCP does not hide the loss of all managers:
  - 'dtr-ha: backup create; set ucp.version "3.2.7"; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 restore.swarm@m3
a former manager is started for the backup before a replica is removed:
  - 'dtr-ha: set ucp.managers ["m1","m2","m4"]; apply; days-pass 40; stop m3 docker; set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d4"}]'
  - apply 12 docker.engine@m3
a restore does not drain a node with data by joining it again:
  - 'volumes: set swarm.managers ["m1"]; apply --prune; backup create; replace-disk w1; follow-advice; set swarm.nodes.w1.availability "drain"; replace-disk m1'
  - restore 0 restore.swarm@m1 swarm.join@w1
a wiped balancer tells that the registry is down:
  - 'registry-ha: power-off r1; power-off r2; power-off r3; power-off lb2; replace-disk lb1; follow-advice'
  - recover lb-loss 0 loadBalancer.install@lb1
a collection that fails after a rotation of the secret leaves the other members in service:
  - 'registry-ha: rotate REGISTRY_SECRET; next-run host-dies 2 11; collect; stop lb2 haproxy'
  - collect 17 registry.close@r1
a run that only installs the NFS client is resumed although images are lost:
  - 'registry-ha: lose-all-hosts; set storage.url "nfs://198.51.100.41/export/registry"; next-run fails 2 6; power-off r2; apply --without r2; resume; follow-advice'
  - resume 0 storage.client@r3; status RB1120
a rollback leaves the managers' certificates if DTR cannot follow:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; wipe-replica d1; rollback'
  - rollback 15 undo:dtr.balanceLogins@d1; never undo:ucp.recertify@m3
a balancer that is rebuilt without any member serves once they return:
  - 'registry-ha: set registry.hosts ["r1","r2"]; apply --prune; power-off r2; power-off r1; power-off lb2; replace-disk lb1; follow-advice; power-on r1; power-on r2'
  - recover lb-loss 0 loadBalancer.configure@lb1; never status 18
a restored swarm keeps a volume where it has moved since the backup:
  - 'volumes: set swarm.managers ["m1"]; set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; backup create; apply --prune; backup create; restore --volume store_uploads --to w1; replace-disk w2; replace-disk m1'
  - restore 0 restore.swarm@m1 volume.restore@w1:store_uploads
a killed restore of a volume is resumed, and does not load the backup again:
  - 'volumes: delete-volume w1 store_orders; next-run killed 12 0; follow-advice'
  - restore 137 volume.start@m1:restore; resume 0 volume.count@w1:store_orders; never --replan
a restore of a volume is abandoned once a later one has brought the volume back:
  - 'volumes: power-off w1; replace-disk w2; next-run host-dies 5 8; follow-advice; power-on m1; power-on w1'
  - restore 0 volume.restore@w2:store_uploads; abandon 0; never --replan
a swarm is not restored without the newer data of a worker that has left the playbook:
  - 'volumes: set swarm.managers ["m1"]; set stacks.store.variables.ORDERS_ON "node.role == worker"; apply; backup create; apply --prune; backup create; set swarm.workers ["w2","w3"]; set swarm.nodes {}; replace-disk m1'
  - status RB1446; restore 0 restore.swarm@m1; never volume.restore@w2:store_orders
a swarm is not restored while a stopped worker that has left the playbook hides its volume:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; apply; stop w1 docker; replace-disk m1; replace-disk m2; replace-disk m3; set swarm.workers ["w2","w3"]'
  - status RB1446; restore 0 restore.swarm; never volume.restore@w2:store_orders
a swarm is not restored while a stopped worker that has left the playbook hides a volume that has moved:
  - 'volumes: set stacks.store.variables.UPLOADS_ON "node.role == worker"; set swarm.workers ["w1","w2","w3"]; apply; backup create; restore --volume store_uploads --to w3; stop w3 docker; replace-disk m1; replace-disk m2; replace-disk m3; set swarm.workers ["w1","w2"]'
  - status RB1446; restore 0 volume.restore@w3:store_uploads
a restored swarm starts no service on the outdated volume of a worker that was given up:
  - 'volumes: power-off w1; set swarm.workers ["w2","w3"]; set stacks.store.variables.ORDERS_ON "node.hostname == w3"; repair; power-on w1; follow-advice; replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 restore.leave@w1 volume.restore@w3:store_orders
a swarm is not restored while a stopped worker may have a volume that has moved:
  - 'volumes: set swarm.managers ["m1"]; set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; backup create; apply --prune; backup create; set swarm.workers ["w1","w2","w3"]; apply; restore --volume store_uploads --to w3; stop w3 docker; replace-disk w2; replace-disk m1'
  - recover power-cut 0 docker.engine; restore 0 volume.restore@w3:store_uploads
a resumed move of two volumes leaves the first one's service on its new node:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; set stacks.store.variables.UPLOADS_ON "node.role == worker"; set swarm.workers ["w1","w2","w3"]; apply; next-run host-dies 10 0; restore --volume store_orders,store_uploads --to w3'
  - restore 17 volume.restore@w3:store_orders; resume 0 volume.stop@m1:restore volume.count@w3:store_orders
the older of two dropped replicas stays off once the kept one is lost:
  - 'dtr-ha: power-off d1; days-pass 1; power-off d3; follow-advice; power-on d1; power-on d3; wipe-replica d2; stop d1 docker'
  - status RB1127; recover dtr-majority-loss 0 dtr.repair@d3; never apply docker.engine@d1; never converge docker.engine@d1
a resume only waits for a manager that has taken its key:
  - 'swarm-ha: set swarm.autolock true; apply; power-off m3; follow-advice; power-cut; next-run hangs 0 8; repair; resume'
  - recover swarm-locked 17; resume 15 docker.unlock@m1; recover site-rejoin 0 swarm.rejoin@m3; never resume docker.unlock@m3
a resumed prune leaves a secret that was rotated meanwhile:
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; rotate SHOP_API_TOKEN; apply; replace-disk w2; next-run controller-lost 1 2; apply --prune; rotate SHOP_API_TOKEN'
  - resume 0 stack.prune; never resume 15
an added worker is started while a manager is away:
  - 'swarm-ha: without-record; stop w2 docker; set swarm.workers ["w1"]; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; apply --prune; set swarm.workers ["w1","w2"]; power-off m2; follow-advice'
  - status RB1101 next:recover:power-cut; recover power-cut 0 docker.engine@w2
locked managers that were dropped do not hide the manager that has left the playbook:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; set swarm.autolock true; apply --prune; power-off m1; follow-advice; power-off m2; follow-advice; set swarm.autolock false; apply; without-record; set swarm.managers ["m1","m2","m3"]'
  - status RB0810 RB1210; recover site-rejoin 0 swarm.rejoin@m1
a restored swarm knows that a volume was created anew since the backup:
  - 'volumes: set swarm.managers ["m1"]; apply; backup create; apply --prune; replace-disk m1; delete-volume w1 store_orders; next-run killed 10 0; restore; follow-advice'
  - restore 137 restore.swarm@m1; status RB1443; never backup create volume.record@m1
a member that boots in the middle of a remount takes no uploads onto its own disk:
  - 'registry-ha: set storage.options "nfsvers=4.1,hard,lookupcache=none"; stop lb1 haproxy; next-run link-lost 23 0; apply; reboot r2; reboot lb1; stop lb2 haproxy; days-pass 1; days-pass 1'
  - apply 17 registry.member@r2; never client refused
a switch of clients is announced although NGINX has a listed member that is wiped:
  - 'registry-ha: set loadBalancer.kind "nginx"; apply; set registry.hosts ["r3","r4"]; replace-disk r3; apply'
  - apply 0 RB1058 registry.member@r3
a change of the balancer program does not cut clients off for a wiped replica:
  - 'dtr-ha: set loadBalancer.kind "nginx"; set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; replace-disk d3; recover lb-loss'
  - recover lb-loss 12 RB0862
the repair of a balancer does not wait for a member that is down:
  - 'registry-ha: stop r2 docker-registry; replace-disk lb1; next-run killed 5 1; recover lb-loss; resume'
  - resume 0 loadBalancer.address@lb1; never resume 15
a balancer enables a drained member before it drops the last one that serves:
  - 'registry-ha: set registry.hosts ["r1","r2"]; drain-by-hand r1; replace-disk r2; next-run fails 4 2; apply; recover lb-loss'
  - recover lb-loss 0 loadBalancer.configure@lb1; never client refused
a run is planned anew if a rotated secret makes its rest interrupt uploads:
  - 'registry-ha: set registry.users.bob "env:BOB_PASSWORD"; next-run killed 3 0; apply; rotate REGISTRY_SECRET; follow-advice'
  - resume --replan 0 RB1058 registry.member@r1
a lock that is left on a former member does not keep it from being pruned:
  - 'registry-ha: stop r2 docker-registry; next-run host-dies 0 15; apply; set registry.hosts ["r2","r3"]; apply; power-on r1; follow-advice'
  - apply 11; resume --replan 0 registry.remove@r1
a repair of replaced members does not run beside the apply of the new ones:
  - 'registry-ha: set registry.hosts ["r1","r2"]; apply --prune; set registry.hosts ["r3","r4"]; storage-down; next-run second-operator 0 0; recover registry-storage-loss; follow-advice'
  - recover registry-storage-loss 14
members that cannot start on a wiped storage are restored, not repaired:
  - 'registry-ha: lose-storage; power-cut'
  - restore 0 storage.mark@r1 registry.member@r1; never recover registry-member-loss
a wipe is seen by the last old member although its unit is deleted:
  - 'registry-ha: backup create; lose-storage; replace-disk r1; replace-disk r2; delete-file r3 /etc/systemd/system/docker-registry.service'
  - status RB1123; restore 0 restore.images
a wipe is seen by the last old member although its configuration is deleted:
  - 'registry-ha: backup create; lose-storage; replace-disk r1; replace-disk r2; delete-file r3 /etc/docker/registry/config.yml'
  - status RB1123; restore 0 restore.images
a wipe is seen by the last old member although its restart broke off:
  - 'registry-ha: backup create; stop r1 docker-registry; next-run fails 6 0; apply; lose-storage; replace-disk r2; replace-disk r3'
  - status RB1123; restore 0 restore.images
a recovery that leaves out the only balancer of a shared address does not crash:
  - 'dtr-ha: set loadBalancer.address "198.51.100.7"; apply; power-off lb1; recover lb-loss --give-up lb1'
  - recover lb-loss 12
a former balancer that has lost its configuration is pruned, although no peer names it:
  - 'registry-ha: set loadBalancer.hosts ["lb1"]; apply --prune; delete-file lb1 /etc/keepalived/keepalived.conf; set loadBalancer.hosts ["lb2"]'
  - status RB0639; apply --prune 0 loadBalancer.addressGone@lb1
a replica that rejoins in a later run is put back into HAProxy:
  - 'dtr-ha: drill dtr-node-loss'
  - drill run 0 failback.dtr.putBack@d3; never RB0875
a replica that rejoins in a later run is put back into NGINX:
  - 'dtr-ha: set loadBalancer.kind "nginx"; follow-advice; drill dtr-node-loss'
  - drill run 0 failback.dtr.putBack@d3
a recovery does not drain the node of a database that it lets rejoin:
  - 'volumes: without-record; power-off m2; power-off m3; follow-advice; set swarm.nodes.w1.availability "drain"; replace-disk m1; power-on m3; follow-advice'
  - recover site-rejoin 0 swarm.join@w1; never swarm.node@w1
a new secret waits for a balancer that can drop the former members:
  - 'registry-ha: set registry.hosts ["r2","r3"]; set loadBalancer.hosts ["lb2"]; power-off lb2; rotate REGISTRY_SECRET; apply --without lb2'
  - apply --without 0; apply --prune 0 registry.member@r2 registry.remove@r1
a repair does not bring a new secret while a former balancer sends clients to former members:
  - 'registry-ha: without-record; set registry.hosts ["r2","r3"]; stop r3 docker-registry; set loadBalancer.hosts ["lb2"]; rotate REGISTRY_SECRET; recover registry-member-loss'
  - recover registry-member-loss 12; apply --prune 0 registry.member@r3
an upgrade that needs a backup does not hold up the repair that the backup needs:
  - 'dtr-ha: next-run killed 19 6; storage-down; reset; apply --prune; follow-advice; rotate UCP_ADMIN_PASSWORD; delete-file lb1 /etc/haproxy/haproxy.cfg; stop m2 docker; days-pass 40; power-off d3; set ucp.version "3.2.7"; next-run hangs 11 5; wipe-replica d1'
  - converge 0 docker.engine@m2; backup create 0; apply 0 ucp.upgrade; never person takes
a killed upgrade waits until the hosts that broke meanwhile are repaired:
  - 'dtr-ha: set ucp.version "3.2.8"; next-run killed 3 0; apply; replace-disk m3; stop d2 docker'
  - abandon 0; converge 0 ucp.join@m3; apply 0 ucp.upgrade; never resume
a killed move of the images waits for no balancer before pushes work again:
  - 'registry-ha: set registry.moveImages true; set storage.url "nfs://198.51.100.41/export/registry"; next-run killed 22 0; apply; replace-disk r3; power-off lb2; follow-advice'
  - status 11 next:abandon; converge 0 registry.member@r3; never resume
a repair starts the worker whose volumes the restore of a swarm must see:
  - 'volumes: replace-disk m1; replace-disk m2; replace-disk m3; stop w1 docker'
  - recover power-cut 0 docker.engine@w1; restore 0 restore.swarm; never person
a repair does not drain the node of a database for an edit that no record has:
  - 'volumes: without-record; set stacks.store.variables.ORDERS_ON "node.hostname == w2"; set swarm.nodes.w1.availability "drain"; stop w2 docker; follow-advice'
  - converge docker.engine@w2; never converge swarm.node@w1
status advises a restore although the archived manager has left the playbook:
  - 'dtr-ha: power-off m3; follow-advice; set ucp.managers ["m1","m2","m4"]; set hosts.m3 null; apply; wipe-replica d1; wipe-replica d2; wipe-replica d3'
  - restore 0 restore.dtr
a plan that moves a replica's port and UCP's shows that logins return to the balancer:
  - 'dtr-ha: set loadBalancer.ucp.port 9443; set dtr.replicas.1.httpsPort 4443; apply'
  - apply 0 dtr.reconfigure@d2:ports dtr.balanceLogins
a member that was silent while the secret changed is drained until it is repaired:
  - 'registry-ha: rotate REGISTRY_SECRET; power-off r3; replace-disk r1; drain-by-hand r2; follow-advice'
  - converge 0 registry.member@r1; converge 0 registry.member@r3
a rollback may fail after it has removed a new stack:
  - 'dtr-ha: set storage.options "rw,nfsvers=4.1,lookupcache=positive"; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply --prune; stop lb1 haproxy; rollback'
  - rollback 15 undo:stack.deploy; converge 0 stack.deploy
a restore's join of a surviving worker can be repeated after it has left:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; set swarm.managers ["m1"]; apply; backup create; apply --prune; set swarm.workers ["w1","w2","w3"]; apply; replace-disk m1; delete-volume w1 store_orders; reschedule w1 store_uploads; reset; next-run hangs 10 3; repair; resume; stop w1 docker'
  - restore 17 swarm.join@w3; resume 0 swarm.join@w3
the drill of a balancer's loss fails if a former balancer hides the fault:
  - 'dtr-ha: set loadBalancer.hosts ["lb2"]; follow-advice; drill lb-loss'
  - drill run 15; converge 0 loadBalancer.configure@lb2
a service whose node has left the playbook and lost its disk is restored on the advised node:
  - 'volumes: set swarm.workers ["w2","w3"]; apply; replace-disk w1'
  - person ties backup; restore 0 volume.restore@w2
status reports the removal of a stack that had left the playbook for a while, and was never pruned:
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; set stacks {}; apply; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; remove-stack'
  - apply 0 RB1311; status 18; converge 0 stack.deploy
a stack that was pruned and is listed again waits for apply:
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; set stacks {}; apply --prune; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}'
  - apply --prune 0 stack.remove; status 0; apply 0 stack.deploy; never converge
no repair moves the member that still serves at the old port of a half applied edit:
  - 'registry-ha: set registry.port 5001; replace-disk lb1; next-run host-dies 2 8; apply; set registry.certificates null; replace-disk r3'
  - apply 17 registry.member@r1; resume --replan 0 registry.member@r2; never recover registry-member-loss
no repair moves the member that an interrupted apply has drained at the old port:
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; replace-disk r3'
  - apply 137 registry.member@r2; resume --replan 0 registry.member@r2; never recover registry-member-loss
an interrupted repair is not planned anew with a secret that the serving members lack:
  - 'registry-ha: replace-disk r3; next-run host-dies 13 7; follow-advice; power-on r3; rotate REGISTRY_SECRET'
  - converge 17; abandon 0; apply 0 registry.member@r1; never resume --replan
a repair also restarts the serving member whose secret differs from the others':
  - 'registry-ha: delete-file r1 /etc/docker/registry/secrets.env; reboot r1; drain-by-hand r3'
  - converge 0 registry.member@r1; never repair 18
a repair lets no member with the old secret back into NGINX:
  - 'registry-ha: set loadBalancer.kind "nginx"; apply --prune; rotate REGISTRY_SECRET; next-run ctrl-c 9 1; apply; set backup.keep 3; stop r3 docker-registry; stop lb2 nginx'
  - apply 130 registry.member@r1; converge 0 registry.member@r2; never repair 18
the operator of a declared service agrees to give up a host that dies as the repair begins:
  - 'service: replace-disk w1; next-run host-dies 2 6; follow-advice; power-on w1; replace-disk w3; next-run host-dies 0 1; follow-advice'
  - abandon 0; converge 0 step.package@w3:chrony; never repair 19
an edit of the port does not hide that a repair would give the balancers a new scheme:
  - 'registry-ha: set registry.port 5001; set registry.certificates null; stop lb2 haproxy'
  - status 18 next:plan; apply 0 registry.member; never converge
an edit of the port does not hide that a repaired member would get a new secret:
  - 'registry-ha: set registry.port 5001; rotate REGISTRY_SECRET; replace-disk r2'
  - status 18 next:plan; apply 0 registry.member; never converge
an edit of a stack does not hide that its volume lies on a silent former node:
  - 'volumes: set swarm.workers ["w2","w3"]; apply; set stacks.store.variables.ORDERS_ON "node.hostname == w2"; stop w1 docker'
  - status 18 next:explain:RB1442; never converge
an edit that drops the serving members does not hide that a repaired one would get a new secret:
  - 'registry-ha: rotate REGISTRY_SECRET; replace-disk r2; set registry.hosts ["r2"]'
  - status 18 next:plan; apply 0 registry.member@r2; never converge
a new port is announced for members that only former balancers reach:
  - 'registry-ha: set loadBalancer.hosts ["lb1"]; apply --prune; set registry.certificates null; apply; set loadBalancer.hosts ["lb2"]; set registry.port 5001; apply --prune'
  - apply --prune 0 registry.member loadBalancer.addressGone@lb1
a repair restores a volume while an engine upgrade is half applied:
  - 'volumes: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; next-run host-dies 17 9; apply; replace-disk w2'
  - restore 0 volume.restore@w2; apply 0 docker.upgrade@m3; never RB1289
a former manager's record does not hide that the playbook fits the backup:
  - 'swarm-ha: set swarm.managers ["m2","m3","m4"]; follow-advice; backup create; own-steps 1; next-run killed 5 0; apply; set swarm.managers ["m1","m2","m3","m4","m5"]; replace-disk m2; replace-disk m3; replace-disk m4'
  - restore 0 restore.swarm@m4; never next:explain:RB0532
a restored UCP that refuses its upgrade gets the backup that the hint names:
  - 'dtr-ha: next-run fails 6 0; reset; follow-advice; set ucp.version "3.3.2"; stop-replica d1'
  - apply 15; person makes backup; apply 0 ucp.upgrade
a rejoin leads a service to the copy that a stale swarm has forgotten:
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.role == worker"; power-off m3; power-off m1; power-off w1; follow-advice; power-on m3; replace-disk m2; power-on w1; follow-advice; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}'
  - site-rejoin 0 volume.record swarm.join@w1; never status RB1444; apply 0 docker.upgrade@w2; never apply 12 RB1442
a repair that deploys the present release again does not hide a waiting edit:
  - 'volumes: backup create; set stacks.store.variables.TAG "17"; next-run controller-lost 5 0; restore --volume store_uploads; stop-engines; follow-advice'
  - converge 0 stack.deploy; apply 0 stack.deploy; never RB1334
a future manager with a stopped engine and an empty disk is no voter during an upgrade:
  - 'swarm-ha: set swarm.managers ["m1","m2","m4"]; apply --prune; stop m3 docker; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; set swarm.managers ["m1","m2","m3","m4","m5"]'
  - apply 0 docker.upgrade@m1 swarm.join@m3; never RB0868
a stopped host that was removed as a manager is not taken for a new one:
  - 'volumes: power-off m2; set swarm.managers ["m1"]; follow-advice; power-on m2; stop-engines; apply; set swarm.managers ["m1","m2","m3"]; apply'
  - apply 12 RB0840; site-rejoin 0 swarm.rejoin@m2; never apply 15
a repair adds no manager to the balancer whose CA DTR does not trust:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.managers ["m1"]; apply; power-off d3; follow-advice; power-on d3; set ucp.managers ["m3","m4","m5"]'
  - site-rejoin 0 ucp.rejoin@m4; apply 0 dtr.reconfigure@d1:before-joins loadBalancer.configure@lb1; never converge loadBalancer.configure
a replica that runs is not restarted by its start:
  - 'dtr-ha: power-off d2; follow-advice; wipe-replica d2; power-off m3; follow-advice; drain-by-hand d3; stop-engines; power-on d2; power-off m1; power-on m3; stop-replica d1; follow-advice'
  - recover power-cut 0 dtr.start@d1; converge 0 dtr.start@d1 dtr.join@d2
stopped managers that a failed apply has joined are started by a repair:
  - 'dtr-ha: stop-engines; storage-down; set ucp.managers ["m1","m2","m3","m4","m5"]; apply; repair-storage; days-pass 40; set dtr.version "2.7.8"; stop-engines'
  - apply 15 ucp.join@m5; converge 0 docker.engine@m5; apply 0 dtr.upgrade; never RB0846
a lost swarm comes from a later marked set whose manager was removed since:
  - 'volumes: set swarm.managers ["m1"]; apply --prune; backup create; set swarm.managers ["m1","m2","m3"]; apply; days-pass 1; delete-volume w2 store_uploads; backup create; restore --volume store_uploads; set swarm.managers ["m1"]; apply --prune; replace-disk m1'
  - status RB1120 next:explain:RB0532; person fit backup; restore 0 restore.swarm@m3
a lost swarm comes from the earlier set if the later one's manager has left the playbook:
  - 'volumes: set swarm.managers ["m1"]; apply --prune; backup create; set swarm.managers ["m1","m2","m3"]; apply; days-pass 1; delete-volume w2 store_uploads; backup create; restore --volume store_uploads; set swarm.managers ["m1"]; apply --prune; set hosts.m3 "198.51.100.99"; replace-disk m1'
  - restore 0 restore.swarm@m1; never person fit backup
a restore that names no set is refused if it would leave out the later swarm of a former manager:
  - 'volumes: set swarm.managers ["m1"]; apply --prune; backup create; set swarm.managers ["m1","m2","m3"]; apply; days-pass 1; delete-volume w2 store_uploads; backup create; restore --volume store_uploads; set swarm.managers ["m1"]; apply --prune; replace-disk m1; restore'
  - restore 12 RB0532; person fit backup; restore 0 restore.swarm@m3
a swarm with volumes comes back without the manager that was backed up:
  - 'volumes: backup create; lose-all-hosts; set swarm.managers ["m1"]; set hosts.m3 null; set hosts.m2 null'
  - restore 0 restore.newSwarm@m1 volume.restore; never person
DTR outlives all its managers, and gets others:
  - 'dtr-ha: replace-disk m1; replace-disk m2; replace-disk m3; set ucp.managers ["m1","m4","m5"]; set hosts.m3 null; set hosts.m2 null'
  - restore 0 restore.newSwarm@m1; never restore.dtr; never apply ucp.sans
a repair joins no manager whose CA would break the logins of DTR:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.managers ["m1"]; apply; stop d3 docker; set ucp.managers ["m3","m4","m5"]'
  - apply 0 dtr.reconfigure ucp.join@m4; never converge
a rollback does not wait for a replica that was stopped:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; next-run fails 2 1; apply; storage-down; stop-replica d1; rollback'
  - rollback 15; converge 0 dtr.start@d1
status names no recipe for a stray replica while DTR accepts no join:
  - 'dtr-ha: power-off d2; follow-advice; power-off m3; follow-advice; stop-engines; power-on d2; power-off m1; power-on m3; stop-replica d1; follow-advice'
  - status RB0857; site-rejoin 0 dtr.join@d2
a restored swarm starts no service on the copy from before a move:
  - 'volumes: set swarm.managers ["m1"]; set stacks.store.variables.UPLOADS_ON "node.role == worker"; apply; backup create; apply --prune; backup create; restore --volume store_uploads --to w1; replace-disk m1'
  - restore 0 restore.leave@w2 restore.swarm@m1
a recovery has the baseline that status had:
  - 'dtr-ha: set dtr.replicas.1.httpsPort 4443; apply; set loadBalancer.ucp.port 8443; apply; replace-disk d3; next-run fails 5 1; apply; drain-by-hand d2; set dtr.replicas [{"host":"d2"},{"host":"d4"},{"host":"d5"}]'
  - lb-loss 0; never RB0862
the hosts that a repair builds get the last copy of the record:
  - 'registry-ha: replace-disk r1; replace-disk r2; replace-disk r3; replace-disk lb2; lose-storage; set loadBalancer.registry.port 8443'
  - restore 0 RB1280 registry.member@r1; apply 0 loadBalancer.configure@lb1
a resume keeps the constraints of a node's outage:
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; set swarm.workers ["w1"]; set swarm.nodes.w1.availability "drain"; own-steps 3; apply --prune; delete-file m2 /etc/app/release; next-run controller-lost 5 0; apply'
  - status RB1254; resume 0; never resume stack.deploy
a successor gets its volume while a manager is away:
  - 'volumes: successor w1 w6; power-off m2; repair'
  - restore --volume 0 swarm.join@w6 volume.restore@w6:store_orders
a successor with another CA stays out of the balancer:
  - 'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; successor m3 m6'
  - converge 0 ucp.join@m6; never converge 15
a balancer that is still under hosts is stopped when it returns:
  - 'registry-ha: power-off lb2; set loadBalancer.hosts ["lb1","lb3"]; repair'
  - converge 0 loadBalancer.address@lb3; stopReturned 0
a volume leaves a dead node that is still under hosts:
  - 'volumes: power-off w1; set swarm.workers ["w2","w3"]; set stacks.store.variables.ORDERS_ON "node.hostname == w3"; repair'
  - restore 0 volume.restore@w3:store_orders; stopReturned 0
apply does not ask again about a balancer that was given up:
  - 'registry-ha: set registry.certificates null; successor lb2 lb6; repair; apply'
  - replace 0; apply 0; never apply 12
a backup takes the old members, while an edit replaces all but one balancer:
  - 'registry-ha: set registry.hosts ["r4"]; set loadBalancer.hosts ["lb2","lb3"]; days-pass 2; backup create'
  - backup create 0 RB1280 backup.images@r1; never RB0537
a stage without a plan names the playbook when the hosts are locked:
  - 'swarm-ha: successor w2 w6; next-run second-operator 0 0; repair'
  - replace 14
images are restored before the marker of a replaced member is deleted:
  - 'registry-ha: backup create; lose-storage; apply --prune; successor r1 r7; replace-disk r2'
  - restore 0 restore.images@r7 registry.forget@r7:r1
a run is abandoned although the host of its last command was replaced:
  - 'registry-ha: set registry.port 5001; next-run host-dies 3 0; apply; successor r1 r6'
  - abandon; replace 0; never repair 18
a service that has lost all data is founded with its successors:
  - 'database: lose-all-hosts; successor w2 w7'
  - apply 0 service.bootstrap@w1:chrony; never apply 15
the start of a stopped member does not wait for an empty one:
  - 'database: replace-disk w1; stop w3 chrony'
  - converge 0 step.service@w3:time-service; never converge 15
a downgrade of the open registry is no older checkout:
  - 'registry-ha: set registry.version "2.9"; apply; set registry.version "2.8"; set loadBalancer.kind "nginx"; successor lb2 lb7'
  - replace 0; apply 0 registry.member@r1; never apply 12
a manager that was given up is the last resort once the later one has a successor:
  - 'swarm-ha: power-off m1; power-off m2; follow-advice; replace-disk m2; successor m3 m6'
  - recover swarm-quorum-loss 0 RB0541 docker.refound@m1; recover site-rejoin 0 swarm.join@w1
a collection restarts the stopped members before the last one that serves:
  - 'registry-ha: stop r2 docker-registry; stop r3 docker-registry; collect'
  - collect 0 registry.close@r2 registry.collect@r1
a backup takes the old managers, while an edit replaces them all:
  - 'volumes: successor m1 m7; apply --prune; set swarm.managers ["m1"]; backup create'
  - backup create 0 RB1280 backup.swarm@m3; never RB0537
a restore that has skipped the images does not rule out its set:
  - 'registry-ha: backup create; lose-storage; set registry.hosts ["r1","r2"]; apply --prune; replace-disk r1; backup create; replace-disk r2; successor lb1 lb1; next-run controller-lost 22 1; follow-advice'
  - abandon 0; restore 0 restore.images@r1
status advises the images of a later marked set after an interrupted restore:
  - 'registry-ha: lose-storage; backup create; lose-storage; replace-disk r2; replace-disk r3; next-run ctrl-c 23 0; follow-advice'
  - restore 130 restore.images@r1; status 18 next:restore; restore 0 restore.images@r1
a service drops its dead member before it adds the successor:
  - 'database: successor w2 w2; unlist w3'
  - converge 0 service.remove@w1:chrony:198.51.100.32 service.add@w2:chrony; never RB0868
a removal that waits does not block an edit of a service:
  - 'database: set vars.server "1.pool.example.org"; unlist w3'
  - apply 0 step.service@w1:time-service; never RB0868
a machine that apply has replaced is stopped when it returns:
  - 'swarm-ha: abandon m3 m6; apply --prune'
  - stopReturned 0
a returned machine is reached through its jump host:
  - 'registry-ha+awkward: abandon lb1 lb6; follow-advice; power-on lb1'
  - stopReturned 0
a successor at the old address is not taken for the old machine:
  - 'service+awkward: successor w1 w6; repair; move-address w1 w6'
  - replace 0; never stopReturned
DTR is restored onto successors, although their old nodes are still listed:
  - 'dtr-ha: successor d1 d6; successor d2 d7; successor d3 d8; lose-storage'
  - restore 0 docker.engine@d6
a stopped replica does not wait for others that have successors:
  - 'dtr-ha: stop d1 docker; successor d2 d7; successor d3 d8'
  - dtr-majority-loss 0 dtr.repair@d1; never dtr.awake
a replica that is retired as advised leaves a playbook that can be repaired:
  - 'dtr-ha: power-off d1; follow-advice; retire d1 d4'
  - converge 0 dtr.join@d4; never repair 10
a silent manager is removed while the only balancer is off:
  - 'dtr-ha: power-off lb1; power-off m1; follow-advice'
  - ucp-manager-loss 0
managers that were given up found the swarm if the last one is gone:
  - 'dtr-ha: power-off m2; power-off m3; follow-advice; power-on m2; power-on m3; successor m1 m6'
  - ucp-quorum-loss 0 ucp.rejoin@m6
apply forgets the marker of a dead registry member:
  - 'registry-ha: successor r2 r6; apply --prune; follow-advice; collect'
  - apply --prune 0 registry.forget@r1:r2; collect 0
a swarm with DNS names and a private network is restored beside its workers:
  - 'volumes+awkward: replace-disk m1; replace-disk m2; replace-disk m3'
  - restore 0 restore.swarm@m3
with DNS names, only a person discards the writes of a second swarm:
  - 'swarm-ha+awkward: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2'
  - site-rejoin 12 RB0540
a manager's successor is set up while an upgrade and a removal wait:
  - 'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; successor m2 m7; unlist m3 m4'
  - converge 0 swarm.join@m7; never RB0824
a stopped node is started before a killed release goes on:
  - 'volumes: set stacks.store.variables.TAG "17"; next-run killed 5 0; apply; stop w2 docker; power-off w3; follow-advice'
  - power-cut 0 docker.engine@w2; never resume 15
a restore that a repair has finished does not keep its set from being pruned:
  - 'volumes: lose-all-hosts; next-run hangs 0 8; follow-advice; backup create; backup create; backup create'
  - abandon 0; restore 0 restore.swarm@m3
a repair that finishes the removal of a manager ends with 0:
  - 'swarm-ha: power-off m1; next-run hangs 0 0; follow-advice'
  - abandon 0; recover swarm-manager-loss 0 swarm.strike; repair 0; never repair 11
no new DTR is advised while a silent host may have the last replica:
  - 'dtr-ha: replace-disk d1; power-off d2; successor d3 d8; follow-advice'
  - dtr-majority-loss 0 dtr.repair@d2; never apply --without
a run that is held back advises a plan that starts the stopped member:
  - 'database: set vars.server "1.pool.example.org"; next-run killed 6 0; apply; stop w1 chrony; power-off w2; power-off w3; follow-advice'
  - apply 0 step.service@w1:time-service; never resume 12
no apply is advised for a former member while a host is unreachable:
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; unlist r1; replace-disk r2; power-off r3; follow-advice'
  - status RB1054; never apply 11
a repair comes before the apply that stops a former member:
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r2 r7; follow-advice; power-on r2; stop r1 docker-registry; unlist r3'
  - apply 0 registry.remove@r3; never apply 12
a repair does not finish a killed rebuild once the replicas are back:
  - 'dtr-ha: power-off d2; power-off d3; next-run killed 1 0; repair; power-cut; follow-advice'
  - abandon 0; never resume
a resume does not drop the replicas that are back:
  - 'dtr-ha: power-off d2; power-off d3; next-run killed 1 0; repair; power-cut; power-on d2; power-on d3; resume'
  - resume 13
a killed rebuild does not wait for a storage that is down:
  - 'dtr-ha: replace-disk d1; replace-disk d2; next-run killed 1 0; repair; storage-down; follow-advice'
  - abandon 0; never resume
a killed restore does not wait for a storage that is down:
  - 'registry-ha: lose-storage; next-run killed 6 0; repair; storage-down; follow-advice'
  - abandon 0; never resume
a repair finishes the cleanup of a killed backup:
  - 'volumes: set stacks.store.volumes.uploads.stop true; next-run killed 12 0; backup create; follow-advice'
  - abandon 0 volume.start; never resume
a backup that a failed restore has read outlasts backup.keep for a day:
  - 'volumes: next-run fails 1 0; restore --volume store_uploads; follow-advice; backup create; backup create; days-pass 1; backup create'
  - restore 15; backup create 0; backup create 0; backup create 0
no repair founds an empty service on members that it had half set up:
  - 'database: replace-disk w1; replace-disk w2; next-run killed 10 0; repair; replace-disk w3'
  - repair 137; abandon 0; apply 0 service.bootstrap; never converge 15; never converge service.bootstrap
a service is restored if only its half set up members are left:
  - 'database: set backup {"to":{"directory":"backups"},"keep":2}; set services.chrony.data {"dump":"dump","load":"load"}; apply; backup create; replace-disk w1; replace-disk w2; next-run killed 10 0; repair; replace-disk w3'
  - repair 137; restore 0 service.load; never apply service.bootstrap
a repair does not load a service again that a killed restore has started:
  - 'database: set backup {"to":{"directory":"backups"},"keep":2}; set services.chrony.data {"copy":"/var/lib/chrony"}; apply; backup create; lose-all-hosts; next-run killed 67 0; repair; replace-disk w1'
  - restore 137 service.start; restore 0 service.start; never restore 0 service.load
the plan of a second restore of a service shows its load:
  - 'database: set backup {"to":{"directory":"backups"},"keep":2}; set services.chrony.data {"dump":"dump","load":"load"}; apply; backup create; restore --service chrony; restore --service chrony'
  - restore 0 service.load; restore 0 service.load
no new swarm is made while a manager that has only lost its role is silent:
  - 'swarm-ha: replace-disk m1; replace-disk m2; power-off m3; set swarm.managers ["m1"]; follow-advice'
  - status RB0534; never restore.newSwarm
no backup replaces the swarm while a manager that has only lost its role is silent:
  - 'volumes: replace-disk m1; replace-disk m3; power-off m2; set swarm.managers ["m3"]; follow-advice'
  - status RB0534; never restore.swarm
a swarm is restored once its silent manager is listed as absent:
  - 'swarm-ha: replace-disk m1; replace-disk m2; replace-disk m3; power-off m3; set swarm.managers ["m1"]; follow-advice; set absent {"nodes":["m3"]}; follow-advice'
  - status RB0534; restore 0 restore.newSwarm
no empty UCP is installed into a half restored swarm while a manager is silent:
  - 'dtr-ha: replace-disk m1; replace-disk m2; replace-disk m3; next-run killed-in-stage 1 50; repair; power-off m2; follow-advice'
  - restore 137 restore.ucp; status RB1120; restore 0 restore.ucp; never ucp.install; never dtr-login-loss
a machine is watched although a killed repair has told only one host that it is given up:
  - 'swarm-ha: abandon m1 m6; next-run killed-in-stage 1 50; repair; power-on m1'
  - replace 137; stopReturned 0
a repair waits for UCP on a manager that a killed one has just joined:
  - 'dtr-ha: replace-disk m1; next-run killed-in-stage 1 100; follow-advice'
  - converge 137 ucp.join@m1; converge 0; never repair 15
a former storage is looked for although the restore into the new one was interrupted:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; power-off r3; power-off r1; storage-down; next-run ctrl-c 5 0; follow-advice; power-on r1; power-on r3; follow-advice; repair-storage'
  - restore 130 restore.images; status 18 RB0560
a second restore into a new storage shows that it mounts again:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; power-off r3; power-off r1; storage-down; next-run ctrl-c 4 0; follow-advice'
  - restore 130 registry.mount; restore 0 storage.leave registry.mount
a former storage is still looked for when every member has had a new disk:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; storage-down; follow-advice; replace-disk r1; replace-disk r2; follow-advice; replace-disk r3; follow-advice; repair-storage'
  - converge 0 registry.install@r3; status 18 RB0560
a former storage is still looked for when one edit has replaced every member:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; storage-down; follow-advice; set registry.hosts ["r4"]; apply; repair-storage'
  - apply 0 registry.remove@r3; status 18 RB0560
a former storage is still looked for when every member is lost after a later backup:
  - 'registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; storage-down; follow-advice; backup create; replace-disk r1; replace-disk r2; replace-disk r3; follow-advice; repair-storage'
  - restore 0 registry.install@r3; status 18 RB0560
lost images are still reported when one edit has replaced every member:
  - 'registry-ha: lose-storage; apply; set registry.hosts ["r4"]; apply; follow-advice'
  - apply 0 RB1122 registry.remove@r3; status 18 next:restore
the marker of a member that a whole restore has given up does not hold up the garbage collection:
  - 'registry-ha: backup create; successor r2 r6; lose-all-hosts; follow-advice; collect'
  - converge 0 registry.forget; collect 0
the plan of a switch of storage shows the restore, although the old storage had the same one:
  - 'registry-ha: lose-storage; repair; set storage.url "nfs://198.51.100.41/export/registry"; storage-down; follow-advice'
  - restore 0 restore.images; restore 0 storage.leave restore.images
a dead manager that has left the list is removed while a volume's node is silent:
  - 'volumes: set swarm.managers ["m1"]; power-off w1; power-off m2; follow-advice'
  - recover swarm-manager-loss 0 swarm.demote
a dead manager is removed while an edit names a worker in its place:
  - 'swarm-ha: set swarm.workers ["w1","w2","m4"]; apply; set swarm.workers ["w1","w2"]; set swarm.managers ["m2","m4","m5"]; power-off m1; follow-advice'
  - recover swarm-manager-loss 0 swarm.strike
a repair after a killed restore keeps the release of the backup:
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; backup create; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; lose-all-hosts; next-run killed 24 0; follow-advice'
  - restore 137 restore.swarm@m3; converge 0 RB1280 swarm.join@m2
a repair deletes a replaced member's marker that it could not see before the storage was mounted:
  - 'registry-ha: replace-disk r1; replace-disk r2; successor r3 r8'
  - converge 0 registry.mount@r1; converge 0 registry.forget@r1
a repair does not wait for a replica that was given up and does not answer:
  - 'dtr-ha: power-off d3; replace-disk d1; follow-advice; stop-engines; wipe-replica d1; successor d2 d6'
  - converge 0 docker.engine@m1; dtr-majority-loss 0 dtr.repair@d3; never repair 15
the stage after a reload of HAProxy does not take a dead manager for up:
  - 'dtr-ha: power-off m2; drain-by-hand d2; successor w2 w6; lose-storage; follow-advice'
  - recover lb-loss 0 loadBalancer.configure@lb1; converge 0 ucp.join@w6; never converge loadBalancer.configure@lb1
collect starts no member whose setup has failed:
  - 'registry-ha: storage-full; replace-disk r2; follow-advice; repair-storage; collect'
  - collect 15 RB1064; never registry.close@r2
a repair reads who was given up although no replica's engine is stopped:
  - 'dtr-ha: power-off d3; replace-disk d1; follow-advice; stop-engines; replace-disk d1; successor d2 d6'
  - dtr-majority-loss 0 dtr.repair@d3; never repair 15
an apply is not refused for a given-up member that is back and serves alone:
  - 'registry-ha: set registry.port 5001; next-run killed 30 0; apply; abandon r3 r8; follow-advice; power-on r3; stop r1 docker-registry'
  - apply 0 RB1054; stopReturned 0
no new member of a service starts on its own while the only healthy one cannot be counted:
  - 'database: power-cut; replace-disk w3; successor w2 w6; set vars.server "2.pool.example.org"; next-run query-times-out 0 0; follow-advice'
  - converge 0 service.add@w6; never converge 15
stopped balancers are started while a member of the registry is off:
  - 'registry-ha: power-off r1; stop lb1 haproxy; stop lb2 haproxy; follow-advice'
  - recover lb-loss 0 loadBalancer.configure@lb1
stopped members of the registry are started while another one is off:
  - 'registry-ha: power-off r1; stop r2 docker-registry; stop r3 docker-registry; follow-advice'
  - recover registry-member-loss 0 registry.member@r2
clients reach UCP again while the storage of DTR is down:
  - 'dtr-ha: storage-down; stop lb1 haproxy; follow-advice'
  - recover lb-loss 0 loadBalancer.configure@lb1
lost images are restored before a member is set up, which would wait for one of them:
  - 'registry-ha: lose-storage; stop r3 docker-registry; next-run killed-in-stage 1 35; repair; follow-advice'
  - restore 0 restore.images registry.member@r3; never recover registry-member-loss
