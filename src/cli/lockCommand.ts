import { defineCommand } from './commandEntry.ts'

export const lockCommand = defineCommand({
  usage: 'lock <what> <file>',
  actions: {
    status: { description: 'Show who has locked or frozen the hosts', ignores: ['reason', 'ttl', 'allow'] },
    freeze: {
      description: 'Start a change freeze, so that no run can change the hosts; requires --reason',
      ignores: ['json'],
    },
    release: { description: 'End a change freeze', ignores: ['ttl', 'allow', 'json'] },
    break: {
      description: "Forcibly remove a run's lock; requires --reason",
      ignores: ['ttl', 'allow', 'json'],
    },
  },
  description: "Show or break a run's lock on the hosts, or start or end a change freeze",
  positionals: {
    what: { describe: 'The action', choices: ['status', 'freeze', 'release', 'break'] },
    file: { describe: 'The playbook' },
  },
  flags: ['reason', 'ttl', 'allow', 'json', 'set'],
  requiredArguments: 'status, freeze, release or break, and a playbook',
  load: async () => (await import('./commands/lock.ts')).lock,
})
