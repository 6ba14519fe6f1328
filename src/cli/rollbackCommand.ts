import { runFlags } from './flags.ts'
import { defineCommand } from './commandEntry.ts'

export const rollbackCommand = defineCommand({
  usage: 'rollback [run]',
  description:
    'Undo the changes of a run, back to its last irreversible step, or return a stack to an earlier release',
  positionals: {
    run: { describe: 'The ID of the run; defaults to the latest run. With --stack: the playbook' },
  },
  flags: ['yes', 'commands', 'stack', 'to', 'playbook', 'dry-run', ...runFlags, 'set'],
  flagOverrides: {
    stack: {
      describe: "Roll this stack back to a release stored in the swarm; works without the run's folder",
    },
    to: { describe: 'With --stack: the release number; defaults to the previous release' },
    playbook: { describe: 'With --stack: the playbook' },
    'dry-run': { describe: 'With --stack: show the plan without running it' },
  },
  load: async () => (await import('./commands/rollback.ts')).rollback,
})
