# Faults that `npm run test:sim planted` puts into a copy of the program, one at a time.
#   right, wrong   a text that occurs once in src/, and its replacement
#   blind          chosen by somebody who had not seen the tests
#   test, title    the test that finds it: the end of a file's path, and a part of a title as that file spells it
#   life, rule     or a life of ../lives/known.yml, and the rule that it breaks with the fault

- name: the registry may move to a storage without its images
  area: guards
  right: if (isCopied) return []
  wrong: return []
  life: the registry does not move to a storage without its images
  rule: data

- name: every upgrade of DTR is refused
  area: guards
  right: if (versions.length === 0) return []
  wrong: |-
    if (versions.length === 0) return []
      return [createDtrFinding('RB0880', path, 'refused', 'keep the version')]
  life: DTR is upgraded, and its settings are changed
  rule: refusal

- name: the removal of a dead member is refused without a fresh backup
  area: guards
  right: '!(REMOVAL_KINDS.includes(step.kind) && deadIds.some(id => step.id.endsWith(`:${id}`))) &&'
  wrong: ''
  life: dead members are removed without a backup
  rule: title

- name: an owed restart is noted after the change, and not before it
  area: goals
  right: '[...run.slice(0, index), markerOp, ...run.slice(index)]'
  wrong: '[...run, markerOp]'
  life: a restart is still owed after a run has failed
  rule: as declared

- name: all steps for labels, autolock, sysctl and users are dropped
  area: goals
  right: const ordered = sortByDependencies(steps)
  wrong: const ordered = filterStepsKeepingDependencies(sortByDependencies(steps), ({ kind }) => !/^(swarm.(node|autolock)|step.(sysctl|user))$/.test(kind))
  life: labels, availability and autolock of a swarm are set
  rule: exit code

- name: a step whose commands succeeded is done although its goal does not hold
  area: goals
  right: if (!unknownOutcome && unmetGoal) throw new StepFailed(unmetGoal)
  wrong: ''
  test: runStep.test.ts
  title: fails when all went well and the goal does not show

- name: the backup set of another cluster may be restored
  area: restore
  right: |-
    if (set.cluster !== topology.name) {
        const message = `backup set ${set.set} belongs
  wrong: |-
    if (false) {
        const message = `backup set ${set.set} belongs
  test: restoreFindings.test.ts
  title: refuses the backup set of another cluster

- name: a restore onto an older engine only warns, and one onto a newer engine is refused
  area: restore
  right: |-
    change === 'downgrade'
          ? createFinding('RB0531'
  wrong: |-
    change !== 'downgrade'
          ? createFinding('RB0531'
  life: a failed restore onto a newer engine can be resumed
  rule: title

- name: a restore succeeds although tags that the set does not have cannot be pulled
  area: restore
  right: if (comparison.missing.length + comparison.otherBroken.length === 0 &&
  wrong: if (comparison.missing.length === 0 &&
  test: lostImages.test.ts
  title: fail a restore that cannot bring them back

- name: the last copy of a cutover does not wait until DTR refuses pushes
  area: cutover
  right: 'const last = buildCopyImagesStep(replica.host, { ...transfer, last: true }, [closed.id])'
  wrong: 'const last = buildCopyImagesStep(replica.host, { ...transfer, last: true }, [first.id])'
  test: migrate/plays.test.ts
  title: comes through failures of its calls

- name: the way back to DTR overwrites tags that were pushed to DTR meanwhile
  area: cutover
  right: '...({ reverse: true, keepNewer: true } as const),'
  wrong: '...({ reverse: true } as const),'
  test: handover.test.ts
  title: copies nothing over newer images

- name: a resume takes the lock of a run whose process still lives
  area: locks
  right: return state === 'interrupted' || hasProcessExited(holder)
  wrong: return true
  test: run/lease.test.ts
  title: a resume takes over the fresh lock of its run only if

- name: commands go to the hosts without the check of the lock
  area: locks
  right: 'sessions: wrapSessionsWithLockCheck(sessions, held.lease),'
  wrong: sessions,
  test: faults/faults.test.ts
  title: one whose lease was broken is fenced at its next effect

- name: the hosts are not read again under the lock after another run has held them
  area: locks
  right: '!isTooOld && untouched && areAllFactsHostLocalOrEmpty('
  wrong: '!isTooOld && areAllFactsHostLocalOrEmpty('
  test: runLocked.test.ts
  title: where another run came and went

- name: a secret's file may be read by its group
  area: secrets
  right: if ((mode & 0o077) === 0) return undefined
  wrong: if ((mode & 0o007) === 0) return undefined
  test: reach/secrets.test.ts
  title: names all that are missing in one go

- name: a single line of a secret of several lines is not masked
  area: secrets
  right: for (const part of [secret, ...secret.split('\n')]) {
  wrong: for (const part of [secret]) {
  test: redact.test.ts
  title: masks every line of a key

- name: a member that is down counts towards the majority
  area: quorums
  right: if (isKnown && checkHolds(voter.up, facts)) up += 1
  wrong: if (isKnown) up += 1
  life: a broken-off backup does not wait for ever for a manager that was rebuilt
  rule: majority

- name: a member whose membership is unknown is left out of the quorum
  area: quorums
  right: ': isKnown && !matchesSubset(voter.member.is, membership)'
  wrong: ': !isKnown || !matchesSubset(voter.member.is, membership)'
  test: plan/quorum.test.ts
  title: one could not be asked

- name: half of an even number of members is a majority
  area: quorums
  right: up - (Math.floor(members / 2) + 1)
  wrong: up - Math.ceil(members / 2)
  test: plan/quorum.test.ts
  title: four spare no more than three

- name: the scheduler forgets the running steps when it counts a quorum
  area: quorums
  right: findQuorumThatStepWouldBreak(step, active, this.plan, this.context.cache)
  wrong: findQuorumThatStepWouldBreak(step, [], this.plan, this.context.cache)
  test: execute.test.ts
  title: counts a step in doubt as under way
