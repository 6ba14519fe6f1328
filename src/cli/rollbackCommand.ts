import { runFlags } from './flags.ts'
import { defineCommand } from './commandEntry.ts'

export const rollbackCommand = defineCommand({
  usage: 'rollback [run]',
  description:
    'Undo the changes of a run, back to its last irreversible step, or return a stack to an earlier release',
  positionals: { run: { describe: 'The id of the run; by default the newest. With --stack: the playbook' } },
  flags: ['yes', 'commands', 'stack', 'to', 'playbook', 'dry-run', ...runFlags, 'set'],
  flagOverrides: {
    stack: { describe: 'Roll this stack back to a release stored in the swarm; needs no run folder' },
    to: { describe: "With --stack: the release's number; by default the previous release" },
    playbook: { describe: 'With --stack: the playbook' },
    'dry-run': { describe: 'With --stack: show the plan and stop' },
  },
  load: async () => (await import('./commands/rollback.ts')).rollback,
})
