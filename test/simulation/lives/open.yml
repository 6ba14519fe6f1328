# The open lives: each fault as "RULE: WORDS" (rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'useful advice: status advises apply, which changes nothing and fails at ucp.upgrade':
  - 'dtr-ha: replace-disk m3; apply --prune; rollback; set ucp.version "3.3.2"'
'way out: the advice leads nowhere: status reports Docker Engine degraded and UCP degraded, and resume --replan fails at ucp.upgrade':
  - 'dtr-ha: replace-disk m3; apply --prune; rollback; set ucp.version "3.3.2"'
'no wait in vain: resume waits five minutes or more and fails at dtr.reconfigure':
  - 'dtr-ha: next-run killed 19 11; set ucp.certificates {"ca":"files/ca.pem","cert":"files/ucp-cert.pem","key":"file:files/ucp-key.pem"}; apply --prune; stop-replica d1'
'as planned: dtr.balanceLogins runs, but was done in the plan':
  - 'dtr-ha: set loadBalancer.kind "nginx"; set dtr.replicas [{"host":"d1"}]; follow-advice; reset'
