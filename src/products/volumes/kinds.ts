import type { KindPage } from '../../plan/kind.ts'

export const volumeStepKinds: readonly KindPage[] = [
  {
    kind: 'volume.check',
    title: 'Check that services run where their data lies',
    when: 'After the stacks, if a volume lies on one node.',
    does: 'Fails if a service now runs on another node, where Docker has given it another volume with the same name.',
    care: 'Changes nothing. The data is still on its node: the constraint that the step names brings the service back to it.',
  },
  {
    kind: 'volume.forget',
    title: 'Give up the data of a volume',
    when: 'The playbook accepts that a volume is lost, or that its service leaves it behind.',
    does: "Removes the swarm's record of where the volume lies. The next deployment or backup records the copy that is then in use.",
    care: 'Deletes no data. `status` no longer reports the loss.',
    permanent: true,
  },
  {
    kind: 'volume.stop',
    title: 'Stop the services of a volume',
    when: 'Before a copy with `stop: true`, and before a restore.',
    does: 'Scales the services to 0, and notes their replicas and their node in a label. A restore first moves the data of their anonymous volumes into named ones.',
    care: 'They start again even if a later step fails, unless their data is lost. After runbook was killed, `resume` starts them.',
    printsResult: true,
  },
  {
    kind: 'volume.start',
    title: 'Start the services of a volume',
    when: 'After the copy or the restore.',
    does: 'Gives the services their replicas back, on the node with their data, and waits until they are healthy.',
    care: 'A constraint then holds them on that node, unless their own constraints name it.',
  },
  {
    kind: 'volume.restore',
    title: 'Restore a volume',
    when: 'The volume is lost, or `--volume` names it.',
    does: 'Fills a new volume on the node: unpacks the copy, or loads the dump in a copy of the service that no client reaches. Counts the result, and only then puts it in the place of the old volume.',
    care: 'What it replaces stays on the node as the volume NAME.before-TIME, until you remove it. The node needs room for the archive and for the new volume.',
    permanent: true,
    printsResult: true,
  },
  {
    kind: 'volume.count',
    title: 'Count the restored data in its service',
    when: 'After a dump was loaded and its service has started.',
    does: "Runs `count`, or else `dump`, in the service that clients use. Fails if that finds less than half of the backup's data.",
    care: 'Changes nothing.',
    printsResult: true,
  },
]
