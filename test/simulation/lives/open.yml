# The open lives: each fault as "RULE: WORDS" (rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'data: status reports no work, but registry-ha has lost uploads of which the damage left a copy':
  - 'registry-ha: reset; lose-storage'
'data: status reports no work, but swarm-ha has lost uploads of which the damage left a copy':
  - 'swarm-ha: next-run link-lost 0 8; reset'
'exit code: apply ends with 0, but keepalived still runs where no address is declared':
  - 'registry-ha: set loadBalancer.address null; delete-file lb1 /etc/keepalived/keepalived.conf'
'exit code: apply ends with 0, but ucp.sans is not as declared':
  - dtr-ha seed 550344 with 10 events
'exit code: apply is refused with RB0830 on an undamaged cluster':
  - 'dtr-ha: set ucp.managers ["m1"]; apply --prune; set ucp.version "3.2.7"; apply'
'exit code: apply is refused with RB0869 on an undamaged cluster':
  - dtr-ha seed 550101 with 10 events
'exit code: collect is refused with RB1052 on an undamaged cluster':
  - 'registry-ha: set registry.hosts ["r2","r3","r4"]; follow-advice; collect'
'majority: docker.leave costs a majority that the plan did not give up: swarm':
  - 'swarm-ha: next-run link-lost 0 8; reset'
'no wait in vain: apply waits five minutes or more and fails at dtr.awake':
  - 'dtr-ha: power-off d3; follow-advice; stop-engines'
'no wait in vain: recover dc-loss waits five minutes or more and fails at dtr.whole':
  - 'dtr-ha: power-off m1; power-off m2; power-off d1; follow-advice'
'no wait in vain: resume waits five minutes or more and fails at dtr.reconfigure':
  - 'dtr-ha: next-run host-dies 18 0; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply --prune; wipe-replica d2'
'no wait in vain: resume waits five minutes or more and fails at dtr.whole':
  - 'dtr-ha: power-off m1; power-off m2; power-off d1; follow-advice'
