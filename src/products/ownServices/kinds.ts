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
    does: 'Fetches the file from the set. With a folder, unpacks it or runs `load` on each stopped member. Without one, runs `load` once, on the leader or else the first member.',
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
