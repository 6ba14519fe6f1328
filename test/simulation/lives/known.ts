/** The shortest life of each fault that lives have found, by what must hold instead. */
export const knownLives: { readonly [promise: string]: string } = {
  'a plain swarm with a fresh backup can be pruned': 'swarm-ha: set swarm.managers ["m1","m2","m4"]',
  'a refusal names the playbook in the command that it advises':
    'swarm-ha: set swarm.managers ["m1","m2","m4"]; days-pass 40; apply --prune',
  'status names the recipe for two managers that return after they were given up':
    'swarm-ha: power-off m1; power-off m2; follow-advice',
  'former balancers are pruned even if the address has left the playbook':
    'registry-ha: set loadBalancer.address null; set loadBalancer.hosts ["lb2"]; set registry.certificates null',
  'status reports a leftover address that no balancer has':
    'registry-ha: set loadBalancer.address null; stop lb2 keepalived; replace-disk lb1',
  'a former balancer is pruned although no balancer remembers it':
    'registry-ha: set loadBalancer.hosts ["lb2"]; replace-disk lb2',
  'removing configuration needs no backup':
    'registry-ha: set registry.hosts ["r3","r4"]; follow-advice; set loadBalancer.hosts ["lb1","lb3"]; replace-disk r3; set registry.port 5001',
  'no restore is advised while former members have the images':
    'registry-ha: replace-disk r3; set registry.hosts ["r3","r4"]; set storage.url "nfs://198.51.100.41/export/registry"',
  'no restore is resumed on a host that was rebuilt':
    'registry-ha: lose-storage; replace-disk r1; next-run host-dies 7 1; follow-advice; replace-disk r1',
  'the newest backup is restored, whatever port it was made at':
    'registry-ha: days-pass 40; set loadBalancer.registry.port 8443; follow-advice; set loadBalancer.registry.port 443; lose-storage',
  'a restore that is no longer needed can be given up':
    'registry-ha: lose-all-hosts; next-run host-dies 20 0; set registry.hosts ["r3","r4"]; follow-advice; replace-disk r4',
  'a rebuilt member does not serve an empty storage while the others are off':
    'registry-ha: power-off r1; power-off r2; replace-disk r3; set storage.url "nfs://198.51.100.41/export/registry"; follow-advice',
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
  'a new plan that cannot begin is not made again and again':
    'swarm-ha: power-off m1; follow-advice; replace-disk m3; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; power-on m1; power-off m2; follow-advice',
  'DTR is restored into a running swarm whose engine is newer than the backup':
    'dtr-ha: set docker.install.packages ["docker-ee=5:19.03.15~3-0~ubuntu-bionic"]; replace-disk m3; apply; wipe-replica d1; wipe-replica d2; wipe-replica d3',
  "status says what to do about a name that UCP's own certificate lacks":
    'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; set ucp.sans ["one.example.com"]',
  'the address of a keepalived without its file is not taken for a static one':
    'registry-ha: delete-file lb1 /etc/keepalived/keepalived.conf; delete-file lb2 /etc/keepalived/keepalived.conf',
  'collect does not hide that the storage was wiped': 'registry-ha: lose-storage; collect',
  'a drill does not hide that the storage was wiped': 'registry-ha: lose-storage; drill registry-member-loss',
  'no backup is made of a wiped storage': 'registry-ha: lose-storage; backup create',
  'a resume does not hide that the storage was wiped':
    'registry-ha: set registry.port 5001; next-run killed 2 0; apply; lose-storage',
  'no UCP is installed on a removed manager beside the running swarm':
    'dtr-ha: power-off m1; follow-advice; set ucp.managers ["m1"]; power-on m1',
  'a drill whose journal is lost can be given up':
    'registry-ha: next-run controller-lost 2 0; drill registry-member-loss',
  'a former balancer that was rebuilt can be pruned':
    'registry-ha: replace-disk lb2; set loadBalancer.hosts ["lb1","lb3"]',
  'a stopped manager is started although apply needs a backup first':
    'swarm-ha: days-pass 40; replace-disk w1; stop m3 docker',
  'the twin leads clients past a former HAProxy':
    'registry-ha: set loadBalancer.hosts ["lb2"]; set loadBalancer.kind "nginx"; set registry.certificates null',
  'no swarm is started beside stopped managers that await an upgrade':
    'swarm-ha: set docker {"version":"24.0","install":{"manager":"apt","packages":["docker.io=24.0.6"]}}; stop-engines; replace-disk m1',
  'a backup is restored if the last replica is older':
    'dtr-ha: power-off d3; follow-advice; backup create; wipe-replica d1; wipe-replica d2',
  'DTR is repaired from a removed replica that is newer than the backup':
    'dtr-ha: power-off d3; follow-advice; wipe-replica d1; wipe-replica d2',
  'a removed host rejoins the swarm before DTR is repaired':
    'dtr-ha: power-off d1; follow-advice; wipe-replica d2; power-cut',
  'a rebuilt manager and DTR host are repaired before an upgrade':
    'dtr-ha: set dtr.version "2.7.8"; days-pass 40; replace-disk d2; replace-disk m1; replace-disk lb1',
  'dead members are removed without a backup':
    'dtr-ha: days-pass 40; replace-disk m2; wipe-replica d1; replace-disk w1; replace-disk lb1; set ucp.sans ["one.example.com"]',
  'an edited storage is refused while DTR cannot name its own':
    'dtr-ha: set storage.url "nfs://198.51.100.41/export/dtr"; power-off m1; apply --without m1',
  'UCP is restored although DTR has lost its majority':
    'dtr-ha: replace-disk m1; replace-disk m2; replace-disk m3; wipe-replica d1; replace-disk d2',
  'UCP is restored beside workers with a newer version':
    'dtr-ha: set ucp.version "3.2.7"; apply; replace-disk m1; replace-disk m2; replace-disk m3',
  'DTR is restored into a UCP that has changed since the backup':
    'dtr-ha: set ucp.version "3.2.7"; apply; replace-disk m3; wipe-replica d1; wipe-replica d2; wipe-replica d3',
  'a restore clears a removed manager that outlived the others':
    'swarm-ha: power-off m3; follow-advice; replace-disk m1; replace-disk m2; power-on m3',
  'the writes of a second swarm are not discarded unasked':
    'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2',
  'the plan says that a second swarm without a leader may have writes':
    'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; stop m2 docker',
  'a second swarm on hosts without a role is reported':
    'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; set swarm.managers ["m3","m4","m5"]',
  'a second swarm is not taken for the swarm whose manager is off':
    'swarm-ha: power-off m1; power-off m2; follow-advice; power-off m3; power-on m1; power-on m2; follow-advice',
  'a manager that was given up is the last resort':
    'swarm-ha: power-off m1; power-off m2; follow-advice; replace-disk m3; replace-disk m2',
  'a manager that was given up is not chosen as the survivor':
    'swarm-ha: replace-disk m3; power-off m1; follow-advice; replace-disk m3',
  'a dropped manager that is still listed is not promoted':
    'swarm-ha: power-off m1; power-off m2; next-run fails 2 0; follow-advice',
  'stopped managers that have left the playbook are started, not given up':
    'swarm-ha: set swarm.managers ["m1"]; stop-engines',
  'a locked manager that has left the playbook is unlocked':
    'swarm-ha: set swarm.managers ["m1","m2","m4"]; set swarm.autolock true; apply; days-pass 40; power-cut',
  'a manager is unlocked although another cannot join yet':
    'swarm-ha: set swarm.managers ["m1","m2","m4"]; set swarm.autolock true; apply; set swarm.managers ["m1","m2","m5"]; reboot m2; stop m3 docker',
  'no impossible backup is demanded before a dead manager is pruned':
    'swarm-ha: set swarm.managers ["m1"]; replace-disk m3; days-pass 40',
  'status names the engine version that a recovery has installed':
    'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; set swarm.dataPathPort 7789; replace-disk m1; replace-disk m2',
  'a restore onto a newer engine can be planned again':
    'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; lose-all-hosts; next-run fails 22 0; follow-advice; replace-disk w1',
  'a replaced run frees the hosts that its successor does not use':
    'swarm-ha: set swarm.managers ["m1","m2","m3","m4","m5"]; apply; next-run killed 5 1; backup create; power-cut; set swarm.managers ["m1","m2","m3"]; replace-disk w1',
  'an interrupted run gives way to the recipe that its new plan asks for':
    'swarm-ha: set swarm.autolock true; apply; stop-engines; next-run host-dies 5 0; apply; replace-disk m1',
  'no emergency repair is advised beside replicas that have left the playbook':
    'dtr-ha: power-off d2; follow-advice; set dtr.replicas [{"host":"d2"},{"host":"d4"},{"host":"d5"}]',
  'DTR is found again when its last listed replica is lost':
    'dtr-ha: set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; next-run killed 1 0; apply --prune; replace-disk d3',
  'the last replica is repaired although its port was to change':
    'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; wipe-replica d1; wipe-replica d3',
  'no recipe waits for a stopped replica that has left the playbook':
    'dtr-ha: set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; next-run fails 1 0; apply --prune; stop-replica d2',
  'the swarm gets its quorum back before stopped replicas are started':
    'dtr-ha: stop-replica d1; replace-disk d3; replace-disk m1; replace-disk m3',
  'a lost replica is replaced before another one changes its port':
    'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; replace-disk d1',
  'a stopped replica is started before it changes its port':
    'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; stop-replica d2',
  'a lost replica joins on its new port':
    'dtr-ha: set dtr.replicas.1.httpsPort 4443; next-run fails 0 0; apply; wipe-replica d2',
  'a rebuilt manager with a stopped engine is not counted on':
    'swarm-ha: replace-disk m3; power-off m1; replace-disk m2; follow-advice; power-on m1; stop m3 docker',
  'a quorum recovery does not wait for a removed worker':
    'swarm-ha: power-off w1; power-off m3; follow-advice; replace-disk m2',
  'workers that outlived all managers get their upgrade in a restore':
    'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; replace-disk m1; replace-disk m2; replace-disk m3',
  'a resume that is held back again advises a new plan':
    'swarm-ha: next-run host-dies 1 10; backup create; power-on m3; stop m1 docker',
  'a rebuilt manager that has left the playbook blocks no upgrade':
    'swarm-ha: replace-disk m2; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; set swarm.managers ["m3","m4","m5"]',
  'an interrupted upgrade gives way to the repair of a rebuilt manager':
    'swarm-ha: set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; next-run host-dies 10 0; apply; replace-disk m1',
  'the workers of a discarded swarm rejoin':
    'swarm-ha: power-off m1; power-off m2; follow-advice; power-on m1; power-on m2; power-off w1; power-off w2; power-off m3; follow-advice',
  'nobody waits for a started replica on a port that it does not have yet':
    'dtr-ha: set dtr.replicas.1.httpsPort 4443; stop-replica d1; stop-replica d2',
  'no empty DTR is installed because one of its hosts has Docker off':
    'dtr-ha: wipe-replica d1; wipe-replica d2; wipe-replica d3; stop d3 docker',
  'no empty DTR is installed because a rebuilt host has Docker off':
    'dtr-ha: replace-disk d3; next-run killed 3 0; apply; wipe-replica d1; wipe-replica d2; stop d3 docker',
  'the twin sends clients of NGINX only to its servers':
    'registry-ha: set loadBalancer.kind "nginx"; set registry.hosts ["r1","r2"]; rotate REGISTRY_SECRET',
  'a resume without a host does not hide that the storage was wiped':
    'registry-ha: power-off r1; next-run host-dies 11 0; rotate ALICE_PASSWORD; follow-advice; lose-storage',
  'a new plan for a backup does not overwrite the set that is complete':
    'dtr-ha: next-run killed 17 0; backup create; replace-disk m1',
  'a locked apply advises fetching a run that began on another machine':
    'registry-ha: replace-disk r3; set registry.hosts ["r1","r2"]; follow-advice; storage-full; next-run controller-lost 0 8; set registry.uid 5001; follow-advice',
  'DTR is not pointed at a manager whose new certificate is half installed':
    'dtr-ha: next-run fails 12 0; wipe-replica d2; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply --prune',
  'an edited storage does not hide from a resume that the old one was wiped':
    'registry-ha: next-run host-dies 17 0; lose-storage; follow-advice; power-on r1; set storage.url "nfs://198.51.100.41/export/registry"; lose-storage',
  'no UCP is installed on a removed manager while the swarm has no leader':
    'dtr-ha: power-off m1; follow-advice; power-on m1; power-off m3; apply --without m3',
  'DTR is repaired although a host without a replica has Docker off':
    'dtr-ha: stop d3 docker; wipe-replica d1; wipe-replica d3',
  'a former balancer does not block a restore':
    'registry-ha: set loadBalancer.hosts ["lb1","lb3"]; power-off lb1; follow-advice; power-on lb1; lose-storage',
  'collect does not start a second holder of the shared address':
    'registry-ha: set loadBalancer.hosts ["lb1","lb3"]; collect; power-off lb1',
  'no recipe is advised or planned without any manager':
    'dtr-ha: set ucp.managers ["m1"]; power-off d3; power-off m1; follow-advice',
  'the plan says that the managers which are left were given up':
    'swarm-ha: power-off m1; power-off m3; follow-advice; power-on m1; power-on m3; backup create; replace-disk m2',
  'DTR trusts UCP again after a restore has brought back an older CA':
    'dtr-ha: set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply; replace-disk m1; replace-disk m2; replace-disk m3; stop-replica d2',
  'a resumed join puts its replica back into NGINX':
    'dtr-ha: set loadBalancer.kind "nginx"; apply; next-run killed 20 0; replace-disk d3; follow-advice',
  'a stopped manager that has left the playbook is started for an upgrade':
    'swarm-ha: set swarm.managers ["m2","m3","m4"]; apply; power-off m3; follow-advice; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}; replace-disk m4; follow-advice; stop-engines',
  'a stopped host outside the swarm does not block the repair of DTR':
    'dtr-ha: power-off d2; follow-advice; replace-disk d1; power-on d2; stop d2 docker',
  'a collection that cannot be planned again can be given up':
    'registry-ha: next-run link-lost 17 0; collect; replace-disk r1',
  'a finished drill releases the host that was down at its end':
    'dtr-ha: set loadBalancer.hosts ["lb2"]; next-run host-dies 23 0; apply --prune; drill dtr-replica-loss',
  'a locked manager that was removed does not block a quorum recovery':
    'swarm-ha: set swarm.autolock true; apply; power-off m1; follow-advice; set swarm.autolock false; follow-advice; replace-disk m2; power-on m1',
  'a forgotten balancer with the shared address does not block a restore':
    'registry-ha: storage-full; set loadBalancer.hosts ["lb1","lb3"]; set registry.certificates null; apply --prune; replace-disk lb1; lose-storage',
  'no UCP is installed on a removed manager while the last one is off':
    'dtr-ha: power-off m1; follow-advice; replace-disk m2; power-off m3; power-on m1; apply --without m3',
  'a former balancer is pruned although its configuration was deleted':
    'registry-ha: set loadBalancer.hosts ["lb1","lb3"]; follow-advice; delete-file lb3 /etc/keepalived/keepalived.conf; set loadBalancer.hosts ["lb2"]',
  'a member that never started does not pin the registry to its export':
    'registry-ha: storage-down; set storage.url "nfs://198.51.100.41/export/registry"; replace-disk r3; set registry.hosts ["r3","r4"]; apply --prune',
  'no drill starts while a manager is missing from the swarm':
    'dtr-ha: power-off m2; follow-advice; power-on m2; drill ucp-manager-loss',
}
