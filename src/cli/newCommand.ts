import { defineCommand } from './commandEntry.ts'

export const newCommand = defineCommand({
  usage: 'new [kind]',
  description:
    'Create a starter playbook or drill, and validate it. Prompts for any value that you do not pass as a flag. Without a terminal, uses the defaults',
  positionals: {
    kind: {
      describe:
        'What to create (UCP with DTR, the open-source registry, a plain swarm, custom steps, a procedure, a service with a quorum, a drill, a key for backups, or a certificate for the registry)',
      choices: ['dtr', 'registry', 'swarm', 'steps', 'procedure', 'service', 'drill', 'key', 'certificate'],
    },
  },
  flags: [
    'name',
    'managers',
    'workers',
    'replicas',
    'balancers',
    'hosts',
    'virtual-ip',
    'nfs',
    'domain',
    'system',
    'docker',
    'user',
    'playbook',
    'scenario',
    'out',
    'force',
    'yes',
  ],
  flagOverrides: {
    name: { describe: 'The name of the cluster or drill' },
    playbook: {
      describe: 'The playbook that the drill is for; you can also write `runbook new drill site.yml`',
    },
    out: {
      describe:
        'The file to write; defaults to runbook.yml, drill.yml for a drill, or backup.agekey for a key',
    },
    yes: { describe: 'Use the defaults instead of prompting' },
  },
  takesInventory: true,
  load: async () => (await import('./commands/new.ts')).writeFirstFile,
})
