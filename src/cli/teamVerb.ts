import type { VerbEntry } from './verbEntry.ts'

const change = { change: { describe: 'Its id, as `runbook team list` shows it' } }

/** The `team` command and its subcommands. */
export const teamVerb: VerbEntry = {
  typed: 'team',
  does: 'Changes that several people approve and several workers carry out; without a second word: list them',
  flags: ['database', 'json'],
  load: async () => (await import('./verbs/team.ts')).list,
  more: [
    {
      typed: 'start',
      does: 'Work on requested changes and schedules until Ctrl-C; several workers may, on several machines',
      flags: ['database', 'approvals-from'],
      instead: {
        'approvals-from': {
          describe: 'Check approvals by the rules of this branch; by default by those committed here (HEAD)',
        },
      },
      load: async () => (await import('./verbs/teamStart.ts')).start,
    },
    {
      typed: 'request <file>',
      does: 'Ask for a change: it is planned, approved and then carried out by a worker',
      words: { file: { describe: 'The playbook, as the workers have it in their folder' } },
      flags: ['prune', 'without', 'only', 'wait', 'database'],
      needs: 'a playbook',
      load: async () => (await import('./verbs/team.ts')).request,
    },
    {
      typed: 'approve <change>',
      does: 'Sign the plan of a change with your SSH key',
      words: change,
      flags: ['key', 'as', 'database'],
      needs: 'a change',
      load: async () => (await import('./verbs/team.ts')).approve,
    },
    {
      typed: 'withdraw <change>',
      does: 'Take a change back that is not applied yet',
      words: change,
      flags: ['as', 'database'],
      needs: 'a change',
      load: async () => (await import('./verbs/team.ts')).withdraw,
    },
    {
      typed: 'list',
      does: 'The newest changes, and what each waits for',
      flags: ['database', 'json'],
      load: async () => (await import('./verbs/team.ts')).list,
    },
    {
      typed: 'show <change>',
      does: 'One change: its plan, who approved it, how it ended',
      words: change,
      flags: ['out', 'database', 'json'],
      needs: 'a change',
      load: async () => (await import('./verbs/team.ts')).show,
    },
  ],
}
