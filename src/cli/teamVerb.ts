import { defineVerb } from './verbEntry.ts'

const change = { change: { describe: 'The id of the change, as `runbook team list` shows it' } }

export const teamVerb = defineVerb({
  usage: 'team',
  description:
    'Manage changes that several people approve and that worker processes apply. Without a subcommand, lists the changes',
  flags: ['database', 'json'],
  load: async () => (await import('./verbs/team.ts')).list,
  subcommands: [
    defineVerb({
      usage: 'start',
      description:
        'Start a worker that processes requested changes and schedules until Ctrl-C. Several workers can run on different machines',
      flags: ['database', 'approvals-from'],
      flagOverrides: {
        'approvals-from': {
          describe: 'Read approvals.yml and team.yml from this branch; by default from HEAD',
        },
      },
      load: async () => (await import('./verbs/teamStart.ts')).start,
    }),
    defineVerb({
      usage: 'request <file>',
      description:
        'Request a change to the hosts. A worker process plans the change, and applies it once it is approved',
      positionals: { file: { describe: "The playbook's path in the workers' folder" } },
      flags: ['prune', 'without', 'only', 'wait', 'as', 'database'],
      requiredArguments: 'a playbook',
      load: async () => (await import('./verbs/team.ts')).request,
    }),
    defineVerb({
      usage: 'approve <change>',
      description: 'Show the plan of a change, and sign it with your SSH key',
      positionals: change,
      flags: ['digest', 'key', 'as', 'database'],
      requiredArguments: 'a change',
      load: async () => (await import('./verbs/teamApprove.ts')).approve,
    }),
    defineVerb({
      usage: 'withdraw <change>',
      description: 'Withdraw a requested change that has not been applied yet',
      positionals: change,
      flags: ['as', 'database'],
      requiredArguments: 'a change',
      load: async () => (await import('./verbs/team.ts')).withdraw,
    }),
    defineVerb({
      usage: 'list',
      description: 'List the most recent changes and what each is waiting for',
      flags: ['database', 'json'],
      load: async () => (await import('./verbs/team.ts')).list,
    }),
    defineVerb({
      usage: 'show <change>',
      description: 'Show the plan, approvals and outcome of one change',
      positionals: change,
      flags: ['commands', 'step', 'out', 'database', 'json'],
      requiredArguments: 'a change',
      load: async () => (await import('./verbs/team.ts')).show,
    }),
    defineVerb({
      usage: 'page',
      description: 'Write or serve a read-only HTML page of clusters, changes, runs, drills and schedules',
      flags: ['out', 'listen', 'runs-dir', 'drills-dir', 'database'],
      flagOverrides: { out: { describe: 'The HTML file to write; by default stdout' } },
      load: async () => (await import('./verbs/teamPage.ts')).page,
    }),
  ],
})
