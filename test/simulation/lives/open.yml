# The open lives: each fault as "RULE: WORDS" (rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'data: status reports no work, but swarm-ha has lost uploads of which the damage left a copy':
  - the plan says that the managers which are left were given up
'useful advice: resume advises resume --replan, which is refused':
  - a collection that cannot be planned again can be given up
  - a restore that is no longer needed can be given up
  - no backup is planned while the engines are stopped
  - DTR is found again when its last listed replica is lost
  - a resume that is held back again advises a new plan
  - an interrupted upgrade gives way to the repair of a rebuilt manager
'useful advice: status advises drill stop, which changes nothing and ends with 0':
  - a drill whose journal is lost can be given up
'useful advice: status advises resume, which changes nothing and ends with 11 (a host could not be asked)':
  - 'steps: set vars.release 2; next-run host-dies 1 0; follow-advice'
  - no restore is resumed on a host that was rebuilt
  - a restore that is no longer needed can be given up
  - a resume without a host does not hide that the storage was wiped
  - an edited storage does not hide from a resume that the old one was wiped
  - nobody waits for a manager that is locked
'useful advice: status advises resume, which changes nothing and ends with 12 (the storage in registry-ha.yml was changed after run RUN began)':
  - an edited storage does not hide from a resume that the old one was wiped
'useful advice: status advises resume, which changes nothing and ends with 13 (a host has no record of run RUN and seems to be reinstalled)':
  - a new plan for a backup does not overwrite the set that is complete
  - no restore is resumed on a host that was rebuilt
  - a restore that is no longer needed can be given up
  - an interrupted start is planned anew after a manager was rebuilt
  - DTR is found again when its last listed replica is lost
  - an interrupted upgrade gives way to the repair of a rebuilt manager
  - a collection that cannot be planned again can be given up
'useful advice: status advises resume, which changes nothing and ends with 13 (run RUN was replaced or rolled back by run RUN)':
  - 'swarm-ha: set swarm.managers ["m1","m2","m3","m4","m5"]; apply; next-run killed 5 1; backup create; power-cut; set swarm.managers ["m1","m2","m3"]'
  - a replaced run frees the hosts that its successor does not use
'useful advice: status advises resume, which changes nothing and ends with 64 (a host keeps no run)':
  - a run without any copy ends with a way out
  - a locked apply advises fetching a run that began on another machine
'useful advice: status advises resume, which changes nothing and is refused with RB1120':
  - a resume does not hide that the storage was wiped
  - a resume without a host does not hide that the storage was wiped
  - an edited storage does not hide from a resume that the old one was wiped
