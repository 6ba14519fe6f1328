import type { KindDoc } from '../../plan/kind.ts'
import { END_CUT_OFF } from './scripts.ts'

export const copyKindDocs: readonly KindDoc[] = [
  {
    kind: 'restore.cutOff',
    title: 'Cut a copy off from its original',
    when: "`restore --from` or a drill on spare hosts restores another cluster's backup.",
    does: "Lets containers reach only the copy's own hosts and storage, DNS and `copy.mayReach`, and keeps the host away from the original's addresses. A probe then verifies that such requests are dropped.",
    care: `It lasts, also over a reboot, until the drill wipes the host, or you run \`${END_CUT_OFF}\` there.`,
  },
  {
    kind: 'restore.checkShare',
    title: "Check a copy's folder before it is filled",
    when: "Another cluster's backup is restored into a folder that the plan has found empty.",
    does: 'Fails if a network share with files has been mounted there since.',
    care: 'It changes nothing.',
  },
  {
    kind: 'restore.finishCopy',
    title: 'Note that a copy is complete',
    when: "A whole restore of another cluster's backup ends.",
    does: 'Removes the note by which a restore that has failed may be repeated.',
    care: 'From then on, a whole `restore --from` onto these hosts is refused (RB0940).',
  },
  {
    kind: 'drill.claim',
    title: 'Claim a spare host or its storage',
    when: 'A drill on spare hosts begins.',
    does: 'Notes that it is empty, and ends the commands of a killed drill.',
    care: 'The drill deletes whatever is put there while it runs.',
  },
  {
    kind: 'drill.check',
    title: 'Check the restored copy',
    when: 'A drill on spare hosts has `checks`.',
    does: 'Runs your shell command on a spare host. It passes with exit code 0.',
    care: 'Simulated hosts assume that it passes.',
  },
  {
    kind: 'drill.wipe',
    title: 'Wipe a spare host or its storage',
    when: 'A drill on spare hosts ends, or finds the copy of an earlier one.',
    does: "Leaves the swarm, and deletes all containers and volumes, the volumes' folders and the registry's images. It deletes only what a drill has claimed.",
    care: 'This cannot be undone. Packages, pulled images and the work of custom steps stay.',
  },
  {
    kind: 'drill.release',
    title: 'Release a spare host',
    when: 'A drill has wiped its spare hosts.',
    does: 'Removes the cut-off and the claim.',
    care: 'The next drill needs the host empty again.',
  },
]
