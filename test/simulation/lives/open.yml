# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file. It keeps the comments "cause" and "only in" above a fault (README.md).
# The causes are model-labelled.
# cause: `--prune` deletes a live node that has no login any more. Its engine goes on as a node, and nothing watches it.
'given up: status reports no work, but a machine that was given up runs as a node':
  - 'dtr-ha: abandon m1 m6; power-cut; follow-advice'
# cause: The repair notes a given-up machine between two runs of the other operator's `apply`, which the judge takes for one run.
'one at a time: two runs change the hosts at the same time':
  - 'swarm-ha: successor w2 w6; stop-engines; next-run second-operator 0 0; repair'
# cause: The managers' records differ after an apply without --prune, so m6 is not known as a successor. `status` advises `absent`, which the operator never writes.
'refusal: a permitted edit has to be taken back: status reports RB0827 and RB1443, and restore is refused with RB0824':
  - 'volumes: set swarm.managers ["m1"]; set swarm.workers ["w2","w3"]; apply; set swarm.managers ["m1","m2","m3"]; replace-disk w2; successor m3 m6; set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}'
# cause: After the loss of all hosts, the restore follows the edited playbook, also on a balancer that an earlier repair has set up.
'only repairs: a repair changes the ports of the balancer on a host':
  - 'dtr-ha: lose-all-hosts; power-off m2; follow-advice; set loadBalancer.ucp.port 9443; power-on m2'
# cause: A reset has stopped halfway, and the managers still list a node that has left the playbook. Listing it again helps, as the refusal says.
'refusal: a permitted edit has to be taken back: status reports RB0806 and RB0846 and RB1120, and repair ends with 18':
  - 'dtr-ha: next-run host-dies 6 2; reset; power-on m2; set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d4"}]; stop-engines'
# cause: A worker without a role follows a replaced manager whose address the record has forgotten. The advice is to leave that swarm by hand.
'refusal: a permitted edit has to be taken back: status reports RB0840, and apply is refused with RB0840':
  - 'volumes: set swarm.managers ["m1"]; set swarm.workers ["w1","w2","w3"]; apply --prune; backup create; set swarm.workers ["w1","w2"]; apply; successor m1 m1; set swarm.managers ["m1","m2","m3"]; follow-advice; days-pass 400; successor m3 m3; apply; stop w3 docker; set swarm.workers ["w1","w2","w3"]'
# cause: The only manager of a rebuilt swarm dies, and a given-up one returns. `status` waits for the first; the judge seems to count the outdated one.
'silent member: no advice removes a member without power from swarm':
  - 'swarm-ha: stop-engines; next-run host-dies 8 5; power-off m1; power-off m3; follow-advice; power-on m1; follow-advice'
