import { defineCommand } from './commandEntry.ts'
import { runFlags } from './flags.ts'

export const resumeCommand = defineCommand({
  usage: 'resume [run]',
  description: 'Continue a run that failed, or was stopped or killed',
  positionals: { run: { describe: 'The ID of the run; defaults to the latest run' } },
  flags: [
    ...runFlags,
    'commands',
    'from-host',
    'assume',
    'waive',
    'reason',
    'answer',
    'evidence',
    'replan',
    'edited',
    'start-at',
    'dry-run',
    'out',
    'plan',
    'approvals-from',
    'yes',
    'on-failure',
  ],
  takesInventory: true,
  flagOverrides: {
    replan: { describe: 'Continue with a new plan, made from the current state of the hosts' },
    'start-at': { describe: 'With --edited: restart at the finished step or group with this name' },
    'dry-run': { describe: 'With --edited or --replan: show the plan without running it' },
    out: { describe: 'With --edited or --replan: also save the plan as a JSON file, for show and approve' },
    plan: {
      describe: 'With --edited or --replan: continue only if the current plan matches this saved plan',
    },
    'approvals-from': {
      describe:
        'A new plan must also meet the approval rules in this Git branch. The original rules of the run still apply',
    },
    reason: { describe: 'With --waive: the reason for skipping the check, which is recorded in the journal' },
  },
  load: async () => (await import('./commands/resume.ts')).resume,
})
