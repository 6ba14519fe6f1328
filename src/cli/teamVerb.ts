import type { VerbEntry } from './verbEntry.ts'

const change = { change: { describe: 'Its id, as `runbook team list` shows it' } }

export const teamVerb: VerbEntry = {
  typed: 'team',
  does: 'Manage changes that several people approve and that worker processes apply. Without a subcommand, lists the changes',
  flags: ['database', 'json'],
  load: async () => (await import('./verbs/team.ts')).list,
  more: [
    {
      typed: 'start',
      does: 'Start a worker that processes requested changes and schedules until Ctrl-C. Several workers can run on different machines',
      flags: ['database', 'approvals-from'],
      instead: {
        'approvals-from': {
          describe: 'Read approvals.yml and team.yml from this branch; by default as committed here (HEAD)',
        },
      },
      load: async () => (await import('./verbs/teamStart.ts')).start,
    },
    {
      typed: 'request <file>',
      does: 'Request a change to the hosts. A worker process plans the change, and applies it once it is approved',
      words: { file: { describe: 'The playbook, as the workers have it in their folder' } },
      flags: ['prune', 'without', 'only', 'wait', 'as', 'database'],
      needs: 'a playbook',
      load: async () => (await import('./verbs/team.ts')).request,
    },
    {
      typed: 'approve <change>',
      does: 'Show the plan of a change, and sign it with your SSH key',
      words: change,
      flags: ['digest', 'key', 'as', 'database'],
      needs: 'a change',
      load: async () => (await import('./verbs/teamApprove.ts')).approve,
    },
    {
      typed: 'withdraw <change>',
      does: 'Withdraw a requested change that has not been applied yet',
      words: change,
      flags: ['as', 'database'],
      needs: 'a change',
      load: async () => (await import('./verbs/team.ts')).withdraw,
    },
    {
      typed: 'list',
      does: 'List the most recent changes and what each is waiting for',
      flags: ['database', 'json'],
      load: async () => (await import('./verbs/team.ts')).list,
    },
    {
      typed: 'show <change>',
      does: 'Show the plan, approvals and outcome of one change',
      words: change,
      flags: ['commands', 'step', 'out', 'database', 'json'],
      needs: 'a change',
      load: async () => (await import('./verbs/team.ts')).show,
    },
    {
      typed: 'page',
      does: 'Write or serve a read-only HTML page of clusters, changes, runs, drills and schedules',
      flags: ['out', 'listen', 'runs-dir', 'drills-dir', 'database'],
      instead: { out: { describe: 'The HTML file to write; stdout without' } },
      load: async () => (await import('./verbs/teamPage.ts')).page,
    },
  ],
}
