import { defineCommand } from './commandEntry.ts'

export const inspectCommand = defineCommand({
  usage: 'inspect <file>',
  alias: 'snapshot',
  description:
    "Save a snapshot of the hosts' current state for offline planning. With --check, tests whether runbook understands the responses of UCP and DTR",
  positionals: { file: { describe: 'The playbook' } },
  flags: ['out', 'check', 'save-answers', 'set'],
  flagOverrides: {
    out: { describe: 'Write to this file instead of stdout' },
    check: {
      describe:
        'Instead of saving a snapshot, query a running UCP and DTR and report which responses runbook understands. Changes nothing',
    },
  },
  requiredArguments: 'a playbook',
  load: async () => (await import('./commands/inspect.ts')).inspect,
})
