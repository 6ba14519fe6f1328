# Faults that `npm run test:sim planted` puts into a copy of the program, one at a time.
#   right, wrong   a text that occurs once in src/, and its replacement
#   blind          chosen by somebody who had not seen the tests
#   test, title    the test that finds it: the end of a file's path (without .slow), and a part of a title as that file spells it
#   life, rule     or a life of ../lives/known.yml, and the rule that it breaks with the fault

- name: the registry may move to a storage without its images
  area: guards
  right: if (isCopied) return []
  wrong: return []
  life: the registry does not move to a storage without its images
  # The step's own precondition still keeps the images, so the run fails where the plan should have been refused.
  rule: exit code

- name: every upgrade of DTR is refused
  area: guards
  right: if (versions.length === 0) return []
  wrong: |-
    if (versions.length === 0) return []
      return [createFinding('RB0880', path, 'refused', 'keep the version')]
  life: DTR is upgraded, and its settings are changed
  rule: refusal

- name: a restore goes without the raft log, and does not say so
  area: restore
  right: createFinding('RB0590', path, loss, help),
  wrong: ''
  life: a restore warns that the raft log cannot come back on successors
  rule: data

- name: a silent manager is never offered for removal
  area: status
  right: "onMove('managers', 'start', 'remove', 'wait')"
  wrong: "onMove('managers', 'start')"
  life: nothing is advised for a manager that is off and already removed
  rule: silent member

- name: a repair stops a host of the playbook in place of the machine that has returned
  area: guards
  right: const session = await sessions.to(label)
  wrong: const session = await sessions.to(Object.keys(topology.hosts)[0] ?? label)
  life: a volume leaves a dead node that is still under hosts
  rule: only repairs

- name: the removal of a dead member is refused without a fresh backup
  area: guards
  right: 'if (givesUp && deadIds.some(id => step.id.endsWith(`:${id}`))) return false'
  wrong: ''
  life: dead members are removed without a backup
  rule: title

- name: a plan whose only risk is irreversible skips the approvers of the interrupts rule
  area: guards
  blind: true
  right: return [risk, 'irreversible'].includes(rateRisk(step, describer))
  wrong: return risk === rateRisk(step, describer)
  test: approvals.test.ts
  title: are wanted by its own rule and by those of lesser risks

- name: while any member is dead, a living replica is removed for good without the required backup
  area: guards
  blind: true
  right: givesUp && deadIds.some(id => step.id.endsWith(`:${id}`))
  wrong: givesUp && deadIds.length > 0
  test: backupRequired.test.ts
  title: is refused for a living replica

- name: resume is refused as stale because of another run that never got its locks and changed nothing
  area: guards
  blind: true
  right: return !neverGotAllLocks && !neverBegan && !wasCompletedBackup
  wrong: return !neverBegan && !wasCompletedBackup
  test: runEvidence.test.ts
  title: allows a resume after a run that never got all its locks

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
  right: if (ranAllOpsInVain) warnOfUnmetGuessesOrFail(step, unmetGoal, context)
  wrong: ''
  test: runStep.test.ts
  title: fails when all went well and the goal does not show

- name: an unmounted file system that is still in fstab counts as absent, and returns at the next boot
  area: goals
  blind: true
  right: 'is: { now: null, boot: null } }],'
  wrong: 'is: { now: null } }],'
  test: mount.test.ts
  title: is not absent while /etc/fstab would mount it

- name: a download without a checksum counts as done although its mode or owner is wrong
  area: goals
  blind: true
  right: "{ fact: pathFact.name, host, args: { path }, is: { kind: 'file', ...expectedAttributes(target) } }"
  wrong: "{ fact: pathFact.name, host, args: { path }, is: { kind: 'file' } }"
  test: download.test.ts
  title: is not done while its mode or owner is wrong

- name: a changed login shell is never applied to a user who already exists
  area: goals
  blind: true
  right: ...(shell !== undefined && { shell }),
  wrong: ...{},
  test: user.test.ts
  title: is what the playbook says of it, and other groups stay

- name: the backup set of another cluster may be restored
  area: restore
  right: |-
    if (!mayRestore(topology, backupSet)) {
        const message = `backup ${backupSet.set} belongs
  wrong: |-
    if (false) {
        const message = `backup ${backupSet.set} belongs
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
  life: a failed restore onto a newer engine is finished by the next repair
  rule: title

- name: a restore succeeds although tags that the set does not have cannot be pulled
  area: restore
  right: if (missing.length + otherBroken.length === 0 &&
  wrong: if (missing.length === 0 &&
  test: lostImages.test.ts
  title: fail a restore that cannot bring them back

- name: a backup that holds its own copy of the images is refused when restored onto new storage
  area: restore
  blind: true
  right: "!backedUpStorage || backupSet.images?.kind === 'copy') return []"
  wrong: '!backedUpStorage) return []'
  test: restoreStorage.test.ts
  title: restores onto another storage only a backup set that has its own copy

- name: a set with one archive that differs from its verified checksum is offered as complete for restore
  area: restore
  blind: true
  right: '[...records].some(([file, { sha256 }]) => listed.get('
  wrong: 'records.size > 0 && [...records].every(([file, { sha256 }]) => listed.get('
  test: sets.test.ts
  title: if a single archive differs from its verified checksum

- name: restore goes ahead although a manager with a stopped engine still holds the old swarm
  area: restore
  blind: true
  right: findings.push(...reportUnresponsiveManager(host, facts))
  wrong: if (is !== 'asleep') findings.push(...reportUnresponsiveManager(host, facts))
  test: restoreFindings.test.ts
  title: is stopped and still in a swarm

- name: the last copy of a cutover does not wait until DTR refuses pushes
  area: cutover
  right: 'const last = buildCopyImagesStep(replica.host, { ...transfer, last: true }, [closed.id])'
  wrong: 'const last = buildCopyImagesStep(replica.host, { ...transfer, last: true }, [first.id])'
  test: migrate/planners.test.ts
  title: comes through failures of its calls

- name: the way back to DTR overwrites tags that were pushed to DTR meanwhile
  area: cutover
  right: '...({ reverse: true, keepNewer: true } as const),'
  wrong: '...({ reverse: true } as const),'
  test: handover.test.ts
  title: copies nothing over newer images

- name: the last copy starts while other replicas still accept pushes, so late images are left behind
  area: cutover
  blind: true
  right: for (const member of registry.members) {
  wrong: for (const member of registry.members.slice(0, 1)) {
  test: copyImages.test.ts
  title: waits for every replica

- name: only the first platform of an image is proven, so clients are switched to a registry that has lost a layer of another
  area: cutover
  blind: true
  right: |-
    for (const child of manifests) {
          const lostPart
  wrong: |-
    for (const child of manifests.slice(0, 1)) {
          const lostPart
  test: imageCopy/switch.test.ts
  title: gets a lost layer of an image's second platform again

- name: an external balancer is given the new registry servers without checking that they are ready
  area: cutover
  blind: true
  right: "'add', after, before).map(step => ({ ...step, requires })),"
  wrong: "'add', after, before),"
  test: cutover.test.ts
  title: gives an external balancer the new servers only if they are ready

- name: on the way back, --prefer-old and --prefer-new are swapped and the wrong image wins the tag
  area: cutover
  blind: true
  right: 'return prefersOld ? oldSide : newSide'
  wrong: "return prefersOld ? 'source' : 'target'"
  test: migrateLastPush.test.ts
  title: where both have moved a tag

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
  right: '    untouched &&'
  wrong: ''
  test: runLocked.test.ts
  title: where another run came and went

- name: a timed change freeze never expires on a host that has rebooted, so runs stay refused
  area: locks
  blind: true
  right: (secondsSinceFreeze ?? secondsSinceLaterReboot ?? 0)
  wrong: (secondsSinceFreeze ?? 0)
  test: agent/lease.test.ts
  title: a freeze for a time ends also where the host was started anew

- name: a change freeze is lost when a run allowed during it is interrupted and then resumed
  area: locks
  blind: true
  right: 'const record = JSON.stringify({ ...holder, ...(freeze && { frozen: freeze }) })'
  wrong: const record = JSON.stringify(holder)
  test: run/lease.test.ts
  title: a change freeze comes back after a run

- name: a resume trusts old job records on a host that rebooted before another process briefly locked it
  area: locks
  blind: true
  right: boolean => lease.since === true
  wrong: boolean => false
  test: run/lease.test.ts
  title: a resume trusts the records of its jobs only if

- name: a secret's file may be read by its group
  area: secrets
  right: if ((mode & 0o077) === 0) return undefined
  wrong: if ((mode & 0o007) === 0) return undefined
  test: secrets.test.ts
  title: names all that are missing in one go

- name: a single line of a secret of several lines is not masked
  area: secrets
  right: for (const part of [secret, ...secret.split('\n')]) {
  wrong: for (const part of [secret]) {
  test: redact.test.ts
  title: masks every line of a key

- name: a password in the url of a package source is not treated as a secret and is shown in clear
  area: secrets
  blind: true
  right: if (kind !== 'step.download' && kind !== 'step.packageSource') return []
  wrong: if (kind !== 'step.download') return []
  test: urlPasswords.test.ts
  title: warns of each step with a password in a URL

- name: a password manager that fails after printing something has that text used as the password
  area: secrets
  blind: true
  right: '  if (status !== 0)'
  wrong: "  if (status !== 0 && stdout === '')"
  test: secrets/command.test.ts
  title: says why there is none, and never what was printed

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
  right: needs ?? Math.floor(members / 2) + 1
  wrong: needs ?? Math.ceil(members / 2)
  test: plan/quorum.test.ts
  title: four spare no more than three

- name: the scheduler forgets the running steps when it counts a quorum
  area: quorums
  right: findQuorumThatStepWouldBreak(step, active, this.plan, this.context.cache)
  wrong: findQuorumThatStepWouldBreak(step, [], this.plan, this.context.cache)
  test: execute.test.ts
  title: counts a step in doubt as under way

- name: with the quorum risk accepted, several members are taken down at once instead of one alone
  area: quorums
  blind: true
  right: mayBreak !== undefined && isOnlyOutage
  wrong: mayBreak !== undefined
  test: execute.test.ts
  title: may be lost if the playbook accepts that

- name: a manager joins while one listed after it is still down, which can lose the quorum for good
  area: quorums
  blind: true
  right: spec.managers.slice(0, spec.managers.indexOf(joining)).includes(name) &&
  wrong: spec.managers.slice(spec.managers.indexOf(joining)).includes(name) &&
  test: newcomers.test.ts
  title: says nothing where the majority can spare the newcomer

- name: an engine upgrade is refused with four of five managers up, although the quorum would hold
  area: quorums
  blind: true
  right: upHosts.length - 1 >= majority
  wrong: upHosts.length - 1 > majority
  test: upgradeRegistry.test.ts
  title: is refused by name where a member is down already

- name: rescue and always take the members of a quorum down together
  area: quorums
  blind: true
  right: if (fits && step.during.length === 0) round.push(step)
  wrong: if (fits) round.push(step)
  test: cleanupQuorum.test.ts
  title: take one member down at a time

- name: rescue and always take a member down that the majority cannot spare
  area: quorums
  right: if (findQuorumThatStepWouldBreak(step, [], plan, context.cache)) return
  wrong: ''
  test: cleanupQuorum.test.ts
  title: take none down while the majority has none to spare

- name: a git clone of a sandbox is not sealed, as a sandbox needs both of its marks
  area: guards
  blind: true
  right: '[SANDBOX_NOTE, SANDBOX_STATE].some('
  wrong: '[SANDBOX_NOTE, SANDBOX_STATE].every('
  test: terminal/sandbox.test.ts
  title: knows a sandbox and the folders in it by only

- name: a mount that becomes read-only is no change of its service
  area: comparisons
  blind: true
  right: Type, Source, Target, ReadOnly }
  wrong: Type, Source, Target }
  test: stacks/comparable.test.ts
  title: compares every member of a service

- name: an approval still holds after a step's host has got another address
  area: comparisons
  right: 'canonicalJson({ work, host: hosts[step.host] ?? null })'
  wrong: canonicalJson({ work })
  test: comparedMembers.test.ts
  title: an approval covers all of a step and its host

- name: two plans with other quorums show no difference
  area: comparisons
  right: "...(canonicalJson(before.quorums) === canonicalJson(after.quorums) ? [] : ['quorums']),"
  wrong: ''
  test: comparedMembers.test.ts
  title: the difference between two plans names whatever differs

- name: incomplete sets count towards keep, so good backups are pruned
  area: deletions
  blind: true
  right: return backupSet.missing.length === 0 && explainFlaw(backupSet)
  wrong: return explainFlaw(backupSet)
  test: pruning.test.ts
  title: does not count towards `keep` a backup set

- name: the backups of a registry with the same name on another storage are pruned
  area: deletions
  right: '`${registry.externalUrl} ${registry.storage}`'
  wrong: registry.externalUrl
  test: pruning.test.ts
  title: never deletes a backup set of a registry with another

- name: a backup of a registry that did not answer replaces older ones
  area: deletions
  right: return inventory.isDenied && !isMarked
  wrong: return !isMarked
  test: pruning.test.ts
  title: deletes nothing if the new backup set

- name: a run that has begun is discarded with its journal
  area: deletions
  right: if (!existsSync(journal)) rmSync(
  wrong: rmSync(
  test: deletedFolders.test.ts
  title: only if it has no journal

- name: a folder of the user beside the checkouts of shared steps is deleted
  area: deletions
  right: /^[0-9a-f]{40}$/.test(name) && !pins.some(
  wrong: '!pins.some('
  test: deletedFolders.test.ts
  title: only checkouts that no pin names

- name: an interrupted command is sent again although its host has rebooted
  area: locks
  blind: true
  right: position.mayResend === true && context.continued.has(op.on ?? step.host)
  wrong: position.mayResend === true && context.continued.size > 0
  test: unit/run/runStep.test.ts
  title: begins nothing on a host that may have forgotten the job

- name: a node whose state is unknown is removed as a dead one
  area: deletions
  blind: true
  right: const alive = classifyNodeState(node) !== 'down'
  wrong: const alive = classifyNodeState(node) === 'up'
  test: nodesToRemove.test.ts
  title: does not take an unwanted node for dead

- name: an old storage that shows no files counts as fully copied
  area: guards
  blind: true
  right: '(!isOldEmpty || checkHolds(buildHostSeesMarkerFilesCheck(topology, target, host, [host]), facts))'
  wrong: '(isOldEmpty || checkHolds(buildHostSeesMarkerFilesCheck(topology, target, host, [host]), facts))'
  test: storageChange.test.ts
  title: is refused if the old one shows no files

- name: a backup overwrites the record of a lost volume
  area: restore
  blind: true
  right: '!isRecorded(source) && !source.suspectedLoss'
  wrong: '!isRecorded(source)'
  test: cli/volumes.test.ts
  title: still counts as lost after a backup

- name: a stopped service that still has a quorum's data counts as having lost it
  area: restore
  blind: true
  right: return members.length + outsiders.length - bare.length < needed
  wrong: return members.length + outsiders.length - bare.length <= needed
  test: serviceData.test.ts
  title: stays as it is while a bare majority

- name: hosts in nested child groups of an Ansible inventory are left out
  area: deletions
  blind: true
  right: for (const group of family) for (const child of list(group, 'children')) family.add(child)
  wrong: for (const group of [...family]) for (const child of list(group, 'children')) family.add(child)
  test: playbook/hostsFrom.test.ts
  title: gives the hosts of grandchildren

- name: a failed restore starts a service without its volume, if another volume was intact
  area: restore
  blind: true
  right: "targets.every(({ located }) => located.is === 'home')"
  wrong: "targets.some(({ located }) => located.is === 'home')"
  test: cli/volumes.test.ts
  title: whose restore fails beside

- name: DTR is repaired from a running replica although a stopped one has newer data
  area: restore
  blind: true
  right: 'getTime(b) - getTime(a) || Number(b.running) - Number(a.running)'
  wrong: 'Number(b.running) - Number(a.running) || getTime(b) - getTime(a)'
  test: recover/survivor.test.ts
  title: ranks a stopped replica

- name: status says ok while an interrupted run holds the hosts
  area: status
  blind: true
  right: "const isWell = machineState === 'ok' && runOrClusterAdvice.run?.interrupted !== true"
  wrong: "const isWell = machineState === 'ok'"
  test: status/unfinishedRun.test.ts
  title: does not call hosts ok

- name: a fatal error of tar is taken for a copy of a volume
  area: restore
  blind: true
  right: case $tally in [01]/*)
  wrong: case $tally in [012]/*)
  test: hostScripts/volumes.test.ts
  title: a volume is copied

- name: a restored volume loses its owners
  area: restore
  blind: true
  right: --numeric-owner --same-owner
  wrong: --numeric-owner --no-same-owner
  test: hostScripts/volumes.test.ts
  title: is unpacked with its owners

- name: a restored copy that is older than the record passes for the recorded one
  area: restore
  blind: true
  right: copy.isRestored === true && copy.born > born
  wrong: copy.isRestored === true
  test: cli/dataSources.test.ts
  title: only if it is later

- name: a dump is taken from a follower although the leader is healthy
  area: restore
  blind: true
  right: '(backupStopsMember ? follower : leader)'
  wrong: '(backupStopsMember ? leader : follower)'
  test: cli/dataSources.test.ts
  title: from its leader

- name: a restored manager's volumes are barred after its swarm has started
  area: restore
  blind: true
  right: '[...bar, ...step.run]'
  wrong: '[...step.run, ...bar]'
  test: cli/dataSources.test.ts
  title: before its restored swarm

- name: a dump that loads into an anonymous volume passes if the named volume has an empty folder
  area: restore
  blind: true
  right: if [ -z "$(find "$data" ! -type d -print -quit)" ]; then
  wrong: if [ -z "$(find "$data" -mindepth 1 -print -quit)" ]; then
  test: volumes/scripts.test.ts
  title: fails if its rows have gone into an anonymous volume

- name: a trial passes although a sqlite database fails its integrity check
  area: restore
  blind: true
  right: |-
    done) || exit
      [ -z "$unchecked" ]
  wrong: |-
    done)
      [ -z "$unchecked" ]
  test: volumes/trial.test.ts
  title: fails its trial if an index is corrupt

- name: a cold start founds a second cluster although a member has become healthy
  area: quorums
  blind: true
  right: '[ "$position" != healthy ] || exit 0'
  wrong: '[ "$position" != healthy ] || continue'
  test: clusterOps.test.ts
  title: founds nothing if a member has become healthy

- name: a set counts as complete although one of its files differs from what was read back
  area: restore
  blind: true
  right: '[...records].some(([file, { sha256 }])'
  wrong: '[...records].every(([file, { sha256 }])'
  test: stores/sets.test.ts
  title: if a single archive differs

- name: marked and damaged sets count toward the number of sets to keep
  area: deletions
  blind: true
  right: const sound = newestFirst.filter(isSoundBackup)
  wrong: const sound = newestFirst.filter(({ missing }) => missing.length === 0)
  test: pruning.test.ts
  title: does not count towards

- name: the store keeps the first verdict of a trial when the trial is repeated
  area: restore
  blind: true
  right: '{ ...(await readTrials(store, backupName)), ...trials }'
  wrong: '{ ...trials, ...(await readTrials(store, backupName)) }'
  test: cli/trial.test.ts
  title: fails the trial with its cause

- name: status forgets a failed trial as soon as a later untried set exists
  area: status
  blind: true
  right: const [last] = listLastRestoreTrials(records, dataName)
  wrong: const [last] = listLastRestoreTrials(records.filter(one => one.set === records[0]?.set), dataName)
  test: trialResults.test.ts
  title: is at risk after a failed trial

- name: a member is added although the enlarged service has no quorum until it starts
  area: quorums
  blind: true
  right: countNeededMembers(quorum, size + 1)
  wrong: countNeededMembers(quorum, size)
  test: serviceClusters.test.ts
  title: that are gone leave before one joins

- name: a whole restore takes a volume for lost when its host's engine does not answer about it
  area: restore
  blind: true
  right: isEngineStopped(facts, host) || findCopy(topology, facts, volume, host) === undefined
  wrong: isEngineStopped(facts, host) || findCopy(topology, facts, volume, host) === null
  test: cli/volumes.test.ts
  title: is not replaced while its engine hangs

- name: a backup records the empty replacement of a lost volume as its home
  area: restore
  blind: true
  right: '!isRecorded(source) && !source.suspectedLoss'
  wrong: '!isRecorded(source)'
  test: cli/volumes.test.ts
  title: still counts as lost after a backup

- name: a server with only a port or only a health check counts as finished when it exits with 0
  area: status
  blind: true
  right: const isServer = hasHealthCheck(spec) ||
  wrong: const isServer = hasHealthCheck(spec) &&
  test: cli/stackReleases.test.ts
  title: a server that has ended is not healthy

- name: a sqlite snapshot is archived together with the live write-ahead log
  area: restore
  blind: true
  right: for ending in '' -wal -shm -journal;
  wrong: for ending in '' -shm -journal;
  test: volumes/trial.test.ts
  title: is archived without the live log

- name: a restore swaps a volume while a container still runs with it
  area: restore
  blind: true
  right: |-
    sync -f "$staged" || exit
    await_unused "$volume"
  wrong: |-
    sync -f "$staged" || exit
    await_unused "$staging"
  test: volumes/scripts.test.ts
  title: while a container runs with it

- name: a service dump that fails after writing part of its file is kept as a backup
  area: restore
  blind: true
  right: run "$2" >&2 && cat "$DUMP"
  wrong: run "$2" >&2; cat "$DUMP"
  test: customServices/data.test.ts
  title: although it has written a part of its file

- name: a resumed deployment overwrites its undo record with the specs of the new release
  area: goals
  blind: true
  right: '[ "$noted_run" != "$run" ] || exit 0'
  wrong: '[ "$noted_run" != "$2" ] || exit 0'
  test: hostScripts/stacks.test.ts
  title: a resumed deployment keeps the undo record

- name: removing a set from a bucket also removes the sets whose names begin with its name
  area: deletions
  blind: true
  right: '`${prefix}${folder}/`'
  wrong: '`${prefix}${folder}`'
  test: stores.test.ts
  title: removes no other backup set whose name begins

- name: an apply with --only records the whole playbook as applied
  area: guards
  blind: true
  right: isWhole = purpose === 'apply' && topology.only === undefined && !hasSkippedSteps
  wrong: isWhole = purpose === 'apply' && !hasSkippedSteps
  test: cli/record.test.ts
  title: after an apply with --only

- name: a record that only one host has steers a repair while the other hosts answer without one
  area: guards
  blind: true
  right: isAgreed(record, pickPlaybookVersions, survivorCount)
  wrong: isAgreed(record, pickPlaybookVersions, records.length)
  test: cli/record.test.ts
  title: does not follow the only copy

- name: status calls a service served when it could not tell whether a client gets an answer
  area: status
  blind: true
  right: if (replies.some(reply => reply?.passes)) return
  wrong: if (replies.some(reply => reply?.passes !== false)) return
  test: serviceClusters.test.ts
  title: that times out everywhere

- name: a trial prints the stack's secrets that a load command echoes
  area: secrets
  blind: true
  right: '...(isDump && { mayPrint:'
  wrong: '...(!isDump && { mayPrint:'
  test: masking.test.ts
  title: in the trial of a dump alone

- name: a service's dump command that fails midway passes as a good backup
  area: restore
  blind: true
  right: esac </dev/null || fail "'dump' of $name has failed"
  wrong: esac </dev/null || echo >&2 "'dump' of $name has failed"
  test: customServices/data.test.ts
  title: dump fails although it has written a part

- name: a storage move neither copies nor reports files that exist with other content
  area: comparisons
  blind: true
  right: '!($1 in has) || has[$1] != $2 { print $1 }'
  wrong: '!($1 in has) { print $1 }'
  test: backupGuards.test.ts
  title: differ by cut layers, moved tags and extra tags

- name: the backup of DTR's images accepts an unmounted, empty shared storage
  area: restore
  blind: true
  right: '[ -n "$(find "$at" -type f 2>/dev/null | head -n 1)" ]'
  wrong: '[ -n "$(find "$at" 2>/dev/null | head -n 1)" ]'
  test: backup/scripts.test.ts
  title: from a shared storage that is not mounted

- name: release numbers are sorted as text
  area: comparisons
  blind: true
  right: sed 's/.*_release_//; s/_.*//' | sort -n | tail -n 1
  wrong: sed 's/.*_release_//; s/_.*//' | sort | tail -n 1
  test: stackGuards.test.ts
  title: leaves ten records

- name: removing a host's dead swarm entries also force-removes its healthy node of the same name
  area: deletions
  blind: true
  right: |-
    [ "$state" != Ready ] || continue
      docker node rm --force "$id" || exit
  wrong: |-
    [ "$state" != ready ] || continue
      docker node rm --force "$id" || exit
  test: recover/scripts.test.ts
  title: removes what is not ready under that very name

- name: when a running load balancer does not load its new configuration, it is stopped instead of reloaded with the former one
  area: cutover
  blind: true
  right: then undo=reload-or-restart; systemctl reload
  wrong: then undo=stop; systemctl reload
  test: balancerGuards.test.ts
  title: gets its former configuration back

- name: a restore trial's copy of a database service is built without isolation from the live stack
  area: restore
  blind: true
  right: 'host, isIsolated: isTrial === true, volume: volume.name'
  wrong: 'host, isIsolated: false, volume: volume.name'
  test: cli/trial.test.ts
  title: is only in a network of its own

- name: switching DTR's storage, which can lose all tags, is exempted from the demand for a backup instead of always needing one
  area: guards
  blind: true
  right: (topology.backup !== undefined || step.kind === STORAGE_SWITCH_KIND)
  wrong: (topology.backup !== undefined && step.kind !== STORAGE_SWITCH_KIND)
  test: backupRequired.test.ts
  title: whether or not the playbook has backups made

- name: status lists no problem for a declared stack service that is not deployed
  area: status
  blind: true
  right: "state === 'degraded' || state === 'absent' ? { text: `${item}: ${detail}` }"
  wrong: "state === 'degraded' ? { text: `${item}: ${detail}` }"
  test: cli/stacks.test.ts
  title: not deployed beside another problem

- name: the engine upgrade's quorum check takes half of an even group for a majority
  area: quorums
  blind: true
  right: |-
    const majority = Math.floor(voters.length / 2) + 1
        const host = outdatedHosts.find
  wrong: |-
    const majority = Math.ceil(voters.length / 2)
        const host = outdatedHosts.find
  test: docker/upgrade.test.ts
  title: with one of four managers down

- name: garbage collection checks only its own host for read-only mode
  area: deletions
  blind: true
  right: 'requires: spec.hosts.map(member => buildReadOnlyModeCheck(spec, member, true)),'
  wrong: 'requires: spec.hosts.map(() => buildReadOnlyModeCheck(spec, host, true)),'
  test: registry/collect.test.ts
  title: if another member takes pushes again

- name: a change freeze that an interrupted run had suspended is lost for good when that run is resumed or rolled back
  area: locks
  blind: true
  right: const freezeSuspendedByEarlierRun = holder.frozen
  wrong: const freezeSuspendedByEarlierRun = undefined as Holder | undefined
  test: run/lease.test.ts
  title: a change freeze comes back after a run

- name: shorter secrets are masked first
  area: secrets
  blind: true
  right: patterns.toSorted(([, a], [, b]) => b.length - a.length)
  wrong: patterns.toSorted(([, a], [, b]) => a.length - b.length)
  test: run/redact.test.ts
  title: masks the longer one where one is part of the other

- name: a step whose outcome is unknown and that must not be repeated without asking is started again automatically
  area: guards
  blind: true
  right: if (step.inDoubt === 'ask' || starts >= MAX_STARTS)
  wrong: if (starts >= MAX_STARTS)
  test: runStep.test.ts
  title: does not count as done when no goal can show it

- name: one person listed under two names counts as two approvers of a plan
  area: guards
  blind: true
  right: '!all.slice(0, i).some(other => isSamePerson(rules, other, person))'
  wrong: '!all.slice(0, i).some(other => other === person)'
  test: approvals.test.ts
  title: nor is one person with two names

- name: a volume's restore prefers the node where the backup was made over the node where the volume now lives
  area: restore
  blind: true
  right: '[...volumeHost, ...located.runsOn, part.host, ...eligibleHosts]'
  wrong: '[part.host, ...volumeHost, ...located.runsOn, ...eligibleHosts]'
  test: volumeTargets.test.ts
  title: has moved since the backup

- name: a backup set with exactly one newly unpullable tag is not marked
  area: restore
  blind: true
  right: if (newlyBroken.length > 0) {
  wrong: if (newlyBroken.length > 1) {
  test: lostImages.test.ts
  title: which marks its set and prunes nothing

- name: quorum recovery may rebuild the swarm from the stale state of a manager that was given up, when exactly one current manager survives
  area: quorums
  blind: true
  right: 'const survivors = current.length > 0 ? current : running'
  wrong: 'const survivors = current.length > 1 ? current : running'
  life: a manager that was given up is not chosen as the survivor
  rule: data

- name: a failed restore of a volume onto another node starts its service on that node, without its data
  area: restore
  blind: true
  right: 'host: hostWithOldData ?? targetHost }'
  wrong: 'host: targetHost ?? hostWithOldData }'
  test: cli/volumes.test.ts
  title: whose move to another node fails

- name: a stopped former member of a service counts as running, so it is not removed before its replacement joins
  area: quorums
  blind: true
  right: 'isRunning: checkHolds(runningCheck, facts)'
  wrong: 'isRunning: true'
  test: serviceClusters.test.ts
  title: that are stopped leave before their successor joins

- name: quorum recovery starts the stopped managers before it has moved the running ones, which can revive the old swarm
  area: quorums
  blind: true
  right: 'Number(isInSwarm(b)) - Number(isInSwarm(a))'
  wrong: 'Number(isInSwarm(a)) - Number(isInSwarm(b))'
  test: recover/quorumLoss.test.ts
  title: before it starts a stopped one

- name: a repair runs a later stage with one irreversible step without asking again
  area: guards
  blind: true
  right: report !== undefined && countIrreversible(report) > 0
  wrong: report !== undefined && countIrreversible(report) > 1
  test: repair/consent.test.ts
  title: asks again before a later stage

- name: a restic backup with unreadable files counts as complete if another file was deleted meanwhile
  area: restore
  blind: true
  right: '! grep -qv ''no such file or directory'' "$notes/unread"'
  wrong: grep -q 'no such file or directory' "$notes/unread"
  test: hostScripts/restic.test.ts
  title: may lack a deleted file

- name: a repeated restore of a path to another node replaces the volume of the first
  area: restore
  blind: true
  right: factQuery(copiesFact, host, [newVolume])
  wrong: factQuery(copiesFact, part.host, [newVolume])
  test: partialRestore.test.ts
  title: an earlier restore has put on another node

- name: exec --write runs a command in a task of a service without asking
  area: guards
  blind: true
  right: if (args.write && !args.yes) await requireConfirmation(`Run ${line}
  wrong: if (args.write && !args.yes && !isService) await requireConfirmation(`Run ${line}
  test: execInService.test.ts
  title: asks before it changes something

- name: a service whose disk is mounted after the last reboot is awaited in vain after an earlier one
  area: goals
  blind: true
  right: new Set(['step.command', 'step.mount', 'step.service'])
  wrong: new Set(['step.command', 'step.service'])
  test: patchDay.test.ts
  title: if its disk is mounted after all reboots

- name: a drain waits only for the sessions of the last HAProxy server
  area: cutover
  blind: true
  right: busy=$((busy + ${n:-0}))
  wrong: busy=${n:-0}
  test: balancerGuards.test.ts
  title: waits for the sessions of all drained servers

- name: migrate copies a private repository into a public one if the source hides it behind 404
  area: guards
  blind: true
  right: if ((await isPublic(source, names.source)) === true) return undefined
  wrong: if ((await isPublic(source, names.source)) !== false) return undefined
  test: imageCopy/proof.test.ts
  title: is taken for private if its registry hides it

- name: a trial of MariaDB or MySQL tries root's login in place of the application's
  area: restore
  blind: true
  right: list_login "$app_user" "$app_password" 'MARIADB_USER or MYSQL_USER'
  wrong: list_login root "$root_password" 'MARIADB_USER or MYSQL_USER'
  test: databaseGuards.test.ts
  title: login only if its own password works

- name: after a failed release, a command whose end nobody saw is started again without a question or a note
  area: guards
  blind: true
  right: const isOutcomeUnknown = !attempt.hasSucceeded &&
  wrong: const isOutcomeUnknown = !attempt.hasSucceeded && !hasReleaseFailedSince &&
  test: cli/beforeRelease.test.ts
  title: has failed without seeing its end

- name: a database that waits for the node with its volume loses its temporary pin
  area: guards
  blind: true
  right: temporary.length > 0 && !(workload.hasVolume && isUnplaced)
  wrong: temporary.length > 0 && (workload.hasVolume || !isUnplaced)
  test: nodeOutage.test.ts
  title: leaves the pin of a service that waits

- name: a drill counts a test write that could not be checked as still there
  area: status
  blind: true
  right: 'there: isConclusive(result) ? result?.ok === true : null'
  wrong: 'there: isConclusive(result) ? result?.ok === true : true'
  test: verifyWrites.test.ts
  title: a test write is recorded as there

- name: a repeated restore keeps the earlier copy of a volume although files were deleted from it
  area: restore
  blind: true
  right: changed=$(find "$live" -cnewer "$mark" -print -quit)
  wrong: changed=$(find "$live" -type f -cnewer "$mark" -print -quit)
  test: volumes/scripts.test.ts
  title: if a file was deleted from it since

- name: an older checkout lowers the version of a product that is not running
  area: two conditions
  blind: true
  right: wished !== undefined && !written.isOlder &&
  wrong: wished !== undefined &&
  test: baselineCandidates.test.ts
  title: DTR's version

- name: one busy table gives every table the wide margin
  area: two conditions
  blind: true
  right: least = isBusy ?
  wrong: least = isBusy || wasServerBusy ?
  test: volumes/inventory.test.ts
  title: a quiet table beside a busy one

- name: a migration counts as done for another digest of the same tag
  area: two conditions
  blind: true
  right: images[service.name] !== newImage
  wrong: images[service.name]?.split('@')[0] !== newImage.split('@')[0]
  test: cli/beforeRelease.test.ts
  title: another digest of the same tag

- name: a host that is free, or locked by another run, counts as still locked by this one
  area: two conditions
  blind: true
  right: state !== 'free' && holder?.run === runId
  wrong: state !== 'free' || holder?.run === runId
  test: run/takeLease.test.ts
  title: trusts the records of its jobs

- name: after NoSuchUpload, a shorter object counts as the finished upload
  area: two conditions
  blind: true
  right: Number(headers.get('content-length')) === readBytes
  wrong: Number(headers.get('content-length')) <= readBytes
  test: stores/s3.test.ts
  title: takes no shorter object

- name: an approver from outside a rule lets the requester satisfy it alone
  area: two conditions
  blind: true
  right: '!people.every(isRequester)'
  wrong: '!approvers.every(isRequester)'
  test: approvals.test.ts
  title: at the request of

- name: a given-up node that is up is marked for removal
  area: deletions
  blind: true
  right: "classifyNodeState(node) === 'down' && !topology.docker.hosts"
  wrong: '!topology.docker.hosts'
  test: diagnosis/successors.test.ts
  title: stays while the swarm lists it as

- name: the node of a successor with the same name is marked for removal
  area: deletions
  blind: true
  right: ' && !topology.docker.hosts.includes(node.hostname))'
  wrong: ')'
  test: diagnosis/successors.test.ts
  title: is not marked if its successor has the same name

- name: every unlisted node that is down is marked for removal, given up or not
  area: deletions
  blind: true
  right: '.filter(host => machines.some(({ name }) => name === host))'
  wrong: ''
  test: diagnosis/successors.test.ts
  title: is removed if it is down, and other dead nodes stay

- name: a replica that the playbook still lists is marked for removal
  area: deletions
  blind: true
  right: '.filter(id => dtr?.replicas.every(replica => replica.id !== id))'
  wrong: ''
  test: diagnosis/successors.test.ts
  title: is not marked if the playbook still has its id

- name: a healthy replica of a given-up machine is marked for removal
  area: deletions
  blind: true
  right: "one.id === id && one.state !== 'healthy'"
  wrong: 'one.id === id'
  test: diagnosis/successors.test.ts
  title: is removed only if DTR lists it as unhealthy

- name: a given-up node displaces the playbook's absent nodes
  area: deletions
  blind: true
  right: '[...(absent?.nodes ?? []), ...nodes]'
  wrong: 'nodes'
  test: diagnosis/successors.test.ts
  title: beside those that the playbook calls absent

- name: a given-up replica displaces the playbook's absent replicas
  area: deletions
  blind: true
  right: '[...(absent?.replicas ?? []), ...replicas]'
  wrong: 'replicas'
  test: diagnosis/successors.test.ts
  title: beside those that the playbook calls absent

- name: a given-up replica stays while DTR cannot list its members
  area: deletions
  blind: true
  right: "database !== 'listed' || members.some(one => one.id === id"
  wrong: 'members.some(one => one.id === id'
  test: diagnosis/successors.test.ts
  title: is marked while DTR cannot list its members

- name: a secret register prints its output
  area: secrets
  blind: true
  right: '${context.playbookName}`, register.secret)'
  wrong: '${context.playbookName}`, false)'
  test: stepGuards.test.ts
  title: is kept, but not printed, if it is secret

- name: two playbooks share a registered output of the same name
  area: goals
  blind: true
  right: '`${register.name}@${context.playbookName}`'
  wrong: '`${register.name}@`'
  test: stepGuards.test.ts
  title: is not replaced by another playbook's of the same name

- name: a command's environment may overwrite the wrappers' variables
  area: guards
  blind: true
  right: "name.startsWith('rb_'),"
  wrong: 'false,'
  test: kinds/command.test.ts
  title: in its environment

- name: the unless of a command with a user runs as root
  area: goals
  blind: true
  right: "[...keyPath, 'unless'], user)"
  wrong: "[...keyPath, 'unless'])"
  test: kinds/command.test.ts
  title: and its undo as the given user too

- name: the undo of a command with a user runs as root
  area: goals
  blind: true
  right: "[...keyPath, 'undo'], user)"
  wrong: "[...keyPath, 'undo'])"
  test: kinds/command.test.ts
  title: and its undo as the given user too

- name: a command does not get its stdin
  area: secrets
  blind: true
  right: "    ...line,\n    ...(stdin !== undefined && { stdin }),"
  wrong: '    ...line,'
  test: kinds/command.test.ts
  title: takes secrets by environment and standard input

- name: a command without a goal that is in doubt is repeated without a question
  area: goals
  blind: true
  right: "goal.length === 0 && { opaque: true, inDoubt: 'ask' }"
  wrong: 'goal.length === 0 && { opaque: true }'
  test: kinds/command.test.ts
  title: never repeated in doubt

- name: the exit codes that a command accepts are ignored
  area: goals
  blind: true
  right: 'spec.exits === undefined ? argv : acceptExitCodes(argv, spec.exits)'
  wrong: 'argv'
  test: kinds/command.test.ts
  title: may end well with other codes

- name: a check's output is shown with its secrets
  area: secrets
  blind: true
  right: 'masked(actual).slice(0, MAX_OUTPUT_CHARS)'
  wrong: 'actual.slice(0, MAX_OUTPUT_CHARS)'
  test: run/observe.test.ts
  title: nor in an answer that quotes them

- name: an undo may use a registered output
  area: guards
  blind: true
  right: 'undo && JSON.stringify(undo).includes(READ_OUTPUT_SCRIPT_NAME)'
  wrong: 'undo === null'
  test: cli/procedures.test.ts
  title: refuses an undo that needs a registered output

- name: a restored copy stays although an owner or a mode has changed
  area: restore
  blind: true
  right: "find \"$live\" -cnewer \"$mark\" -print -quit) && [ -z \"$changed\" ]; then\n  remove"
  wrong: "find \"$live\" -newer \"$mark\" -print -quit) && [ -z \"$changed\" ]; then\n  remove"
  test: volumes/scripts.test.ts
  title: if only a mode has changed since

- name: an unchanged copy of another set stays in place of the restored one
  area: restore
  blind: true
  right: 'if [ "$(cat "$mark" 2>/dev/null)" = "$copy_id" ] && changed'
  wrong: 'if [ -e "$mark" ] && changed'
  test: volumes/scripts.test.ts
  title: sets aside the copy of another restore

- name: a volume is swapped under a running container
  area: restore
  blind: true
  right: "await_unused \"$volume\"\ncase"
  wrong: 'case'
  test: volumes/scripts.test.ts
  title: a swap leaves a volume alone while a container runs with it

- name: a staging volume is swapped in while a container still writes to it
  area: restore
  blind: true
  right: "await_unused \"$staging\"\nfind_volume"
  wrong: 'find_volume'
  test: volumeGuards.test.ts
  title: waits for the loader to end

- name: a restored mount point keeps its former owner
  area: restore
  blind: true
  right: ' && chown --reference="$new" "$live"'
  wrong: ''
  test: volumeGuards.test.ts
  title: gives a mount point the owner of the restored folder

- name: a restored mount point keeps its former mode
  area: restore
  blind: true
  right: ' && chmod --reference="$new" "$live"'
  wrong: ''
  test: volumeGuards.test.ts
  title: fills a mount point in place

- name: the folder that a restore replaces is deleted
  area: restore
  blind: true
  right: 'rmdir "$aside" 2>/dev/null'
  wrong: 'rm -rf "$aside" 2>/dev/null'
  test: volumeGuards.test.ts
  title: sets a bound folder aside

- name: a volume that a restore creates lacks its stack's label
  area: restore
  blind: true
  right: 'docker volume create --label "@STACK_LABEL@=$stack" "$volume" >/dev/null && find_volume "$volume"; } ;;'
  wrong: 'docker volume create "$volume" >/dev/null && find_volume "$volume"; } ;;'
  test: volumeGuards.test.ts
  title: creates a lost volume for its stack

- name: a swap goes on without its staging volume
  area: restore
  blind: true
  right: "|| fail \"volume $staging is gone\"\nstaged"
  wrong: "|| :\nstaged"
  test: volumeGuards.test.ts
  title: moves nothing without the restored data

- name: stopped containers on a spare host are not seen
  area: deletions
  blind: true
  right: "docker ps --all --format 'holds"
  wrong: "docker ps --format 'holds"
  test: copyGuards.test.ts
  title: is not claimed with a stopped container

- name: a stopped container that came after a drill's claim is not seen
  area: deletions
  blind: true
  right: "docker ps --all --format '{{.CreatedAt}}"
  wrong: "docker ps --format '{{.CreatedAt}}"
  test: copyGuards.test.ts
  title: keeps a container that came after the drill had ended

- name: volumes on a spare host are not seen
  area: deletions
  blind: true
  right: "printf '%s\\n%s\\n' \"$containers\" \"$volumes\""
  wrong: "printf '%s\\n' \"$containers\""
  test: copyGuards.test.ts
  title: is not claimed with a volume

- name: a swarm on a spare host is not seen
  area: deletions
  blind: true
  right: '[ "$swarm" = inactive ] || echo ''holds a swarm'''
  wrong: ':'
  test: copyGuards.test.ts
  title: is not claimed in a swarm

- name: another cluster's claim covers a folder
  area: deletions
  blind: true
  right: 'is_claimed() { [ "$claimant" = "$cluster" ] && grep'
  wrong: 'is_claimed() { grep'
  test: copyGuards.test.ts
  title: that the drill of another cluster has claimed

- name: a claim covers what came hours later
  area: deletions
  blind: true
  right: '$((last + 120))'
  wrong: '$((last + 12000))'
  test: copyGuards.test.ts
  title: keeps a volume that came after the drill had ended

- name: a stopped engine's own data-root is not searched
  area: deletions
  blind: true
  right: '"${root:-/var/lib/docker}/$kind"'
  wrong: '"/var/lib/docker/$kind"'
  test: copyGuards.test.ts
  title: in a silent engine's own data-root

- name: a spare host whose containers cannot be listed counts as empty
  area: deletions
  blind: true
  right: "'holds volume {{.Name}}') || exit"
  wrong: "'holds volume {{.Name}}')"
  test: copyGuards.test.ts
  title: is not claimed if its containers cannot be listed

- name: files behind a symbolic link to a folder are not seen
  area: deletions
  blind: true
  right: "then continue; fi\n    first=$(find \"$folder/\""
  wrong: "then continue; fi\n    first=$(find \"$folder\""
  test: copyGuards.test.ts
  title: is not claimed with files behind a link
