import { defineCommand } from './commandEntry.ts'
import { runFlags } from './flags.ts'

export const repairCommand = defineCommand({
  usage: 'repair <file>',
  description:
    'Diagnose a broken cluster and repair it in stages. Does not apply pending playbook edits. Prompts before it declares a host lost or restores a backup',
  positionals: { file: { describe: 'The playbook' } },
  flags: [
    'dry-run',
    'commands',
    'give-up',
    'restore',
    'survivor',
    'out',
    'plan',
    'approvals-from',
    'yes',
    ...runFlags,
    'set',
  ],
  flagOverrides: {
    'dry-run': { describe: 'Show the stages and the plan for the first stage, without running it' },
    'give-up': { describe: 'Allow these hosts or sites (d3,w1) to be declared lost if they are unreachable' },
    out: {
      alias: ['o', 'save-plan'],
      describe: 'With --dry-run: save the plan for the first repair, so that it can be approved',
    },
    plan: { describe: 'Run the first repair only if it matches this saved plan' },
    yes: {
      describe:
        'Skip the confirmation prompt. This alone never declares a host lost or restores a backup; see --give-up and --restore',
    },
  },
  requiredArguments: 'a playbook',
  load: async () => (await import('./commands/repair.ts')).repair,
})
