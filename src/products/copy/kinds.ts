import type { KindDoc } from '../../plan/kind.ts'
import { END_CUT_OFF } from './scripts.ts'

export const copyKindDocs: readonly KindDoc[] = [
  {
    kind: 'restore.cutOff',
    title: 'Isolate a restored cluster from the original cluster',
    when: "`restore --from` or a drill on spare hosts restores another cluster's backup.",
    does: "Adds firewall rules that isolate the restored cluster. Containers can then reach only the restored cluster's hosts and storage, DNS, and the addresses in `copy.mayReach`. The host cannot reach the original cluster's addresses. A test request then verifies the rules.",
    care: `The firewall rules survive a reboot. They stay until the drill wipes the host, or until you run \`${END_CUT_OFF}\` on it.`,
  },
  {
    kind: 'restore.checkShare',
    title: 'Check a folder before a backup is restored into it',
    when: "Another cluster's backup is restored into a folder that was empty when the plan was made.",
    does: 'Checks that the folder to be restored is not a network share that already contains files. Such a share may belong to the original cluster, and may have been mounted after the plan was made.',
    care: 'Changes nothing.',
  },
  {
    kind: 'restore.finishCopy',
    title: 'Record that the restore from another cluster is complete',
    when: "At the end of a full restore of another cluster's backup.",
    does: 'Deletes the file that marks the restore as unfinished. While that file exists, a failed restore may be run again.',
    care: 'After this step, another full `restore --from` onto these hosts is refused (RB0940).',
  },
  {
    kind: 'drill.claim',
    title: 'Reserve a spare host or its storage for a drill',
    when: 'A drill on spare hosts begins.',
    does: 'Records that the spare host or storage was empty before the drill. Also stops any commands that are still running from an aborted drill.',
    care: 'Anything that you put on the host or storage during the drill is deleted when the drill ends.',
  },
  {
    kind: 'drill.check',
    title: 'Run your checks on the restored cluster',
    when: 'A drill on spare hosts has `checks`.',
    does: 'Runs your shell command on a spare host. It passes with exit code 0.',
    care: 'On simulated hosts, the check is assumed to pass.',
  },
  {
    kind: 'drill.wipe',
    title: 'Wipe a spare host or its storage',
    when: 'At the end of a drill on spare hosts, or when a drill finds a cluster left by an earlier drill.',
    does: "Makes the host leave the swarm, and deletes all containers and volumes, the volumes' folders and the registry's images. Only hosts and storage that a drill has reserved are wiped.",
    care: 'Cannot be undone. Packages, pulled images and changes made by custom steps are kept.',
  },
  {
    kind: 'drill.release',
    title: 'Release a spare host',
    when: 'A drill has wiped its spare hosts.',
    does: "Removes the firewall rules that isolated the spare host, and ends the drill's reservation of the host.",
    care: 'The host must be empty when the next drill starts.',
  },
]
