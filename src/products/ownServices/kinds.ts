import type { KindPage } from '../../plan/kind.ts'

export const ownServiceStepKinds: readonly KindPage[] = [
  {
    kind: 'service.wait',
    title: 'Wait until a member of a service is healthy',
    when: 'A member under `services` is not healthy, as before its first installation.',
    does: "Waits, after the playbook's own steps, until the member's units run and its `healthy` command passes. Fails early if a unit is stopped or missing, or if the command cannot be run.",
    care: 'Changes nothing. It does not start the member: a step of the playbook has to.',
  },
  {
    kind: 'service.answer',
    title: 'Wait until a client of a service is served',
    when: 'A service has `client`. It comes last, also after the steps with `after: services`.',
    does: 'Waits until `client.read` passes on the member. If so far it passes on no follower, it has to pass only on the leader.',
    care: 'Changes nothing.',
  },
  {
    kind: 'service.bootstrap',
    title: 'Start a service from its newest member',
    when: 'A service has `bootstrap`, all its members have answered, and none is healthy. It comes before the first own step that starts the unit.',
    does: 'Stops all members and runs `position` on each. Runs `bootstrap` on the one with the highest, or on the first if none has data. Then starts the others one by one.',
    care: 'If a member has become healthy meanwhile, `bootstrap` does not run. The other members may replace their data by that of the first.',
  },
  {
    kind: 'service.add',
    title: 'Add a member to a service',
    when: '`members.list` lacks a host of the service, or a member has lost its data. It comes before the first own step that starts the unit.',
    does: 'Stops the units on the new member, moves what its folder has into `FOLDER.before-TIME`, runs `members.add` and starts the units.',
    care: 'The new member counts for the quorum before it runs, so members are added one at a time.',
  },
  {
    kind: 'service.remove',
    title: 'Remove a member from a service',
    when: '`--prune` is given, and `members.list` has a member that the playbook has not. Or a member has lost its data, and is added again.',
    does: 'Runs `members.remove` on a healthy member. Stops and disables the units of a former member that is still under `hosts`.',
    care: 'A member that is not known to run is removed before any joins, and one that runs last. Its data stays on its disk.',
  },
  {
    kind: 'service.note',
    title: "Note a service's identity",
    when: 'A service has `identity`, and a member has no note of it yet.',
    does: 'Writes a digest of what `identity` prints to /var/lib/runbook/services/NAME, so that `status` can tell this cluster from another.',
    care: 'Fails if the member belongs to another cluster than the others.',
  },
  {
    kind: 'service.clear',
    title: 'Begin the restore of a service',
    when: "A restore brings back a service's data. It comes before the playbook's own steps.",
    does: 'Notes on the member that its data is not whole. If `data` names a folder, stops the units and moves what the folder has into `FOLDER.before-TIME`.',
    care: 'Nothing deletes that folder. Until the restore is done, `status` counts the data as lost.',
  },
  {
    kind: 'service.load',
    title: "Put a service's data in place",
    when: "After `service.clear`. If the service is not installed, or `load` needs it running, also after the playbook's own steps.",
    does: 'Fetches the file from the set. With a folder, unpacks it or runs `load` on each stopped member. With `live`, starts the emptied service and runs `load` once. Without a folder, runs `load` once, on the leader or else the first member.',
    care: 'Without a folder, `load` changes the data in place, and nothing is set aside.',
  },
  {
    kind: 'service.start',
    title: 'Start a restored service',
    when: 'The data is in place.',
    does: "Starts all members together, waits until they are healthy, and compares `count` with the backup's.",
    care: 'Fails if `count` says less than half of what the backup had.',
  },
]
