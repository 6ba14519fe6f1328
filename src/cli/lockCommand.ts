import { defineCommand } from './commandEntry.ts'

export const lockCommand = defineCommand({
  usage: 'lock <what> <file>',
  actions: {
    status: { description: 'Show who has locked or frozen the hosts', ignores: ['reason', 'ttl', 'allow'] },
    freeze: {
      description: 'Freeze the hosts, so that no run can change them; needs --reason',
      ignores: ['json'],
    },
    release: { description: 'End a freeze', ignores: ['ttl', 'allow', 'json'] },
    break: {
      description: "Forcibly remove a run's lock; needs --reason",
      ignores: ['ttl', 'allow', 'json'],
    },
  },
  description:
    'Show, release or break the lock of a run on the hosts, or freeze the hosts so that no run can change them',
  positionals: {
    what: { describe: 'What to do', choices: ['status', 'freeze', 'release', 'break'] },
    file: { describe: 'The playbook' },
  },
  flags: ['reason', 'ttl', 'allow', 'json', 'set'],
  requiredArguments: 'status, freeze, release or break, and a playbook',
  load: async () => (await import('./commands/lock.ts')).lock,
})
