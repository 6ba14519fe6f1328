import { defineCommand } from './commandEntry.ts'

export const newCommand = defineCommand({
  usage: 'new [kind]',
  description:
    'Write a first playbook or drill, and validate it. Prompts for values that no flag gives; without a terminal it uses the defaults',
  positionals: {
    kind: {
      describe:
        'UCP with DTR, the open-source registry, a plain swarm, custom steps, a service with a quorum, or a drill',
      choices: ['dtr', 'registry', 'swarm', 'steps', 'procedure', 'service', 'drill'],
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
    playbook: { describe: 'The playbook that the drill is for' },
    out: { describe: 'The file to write; by default runbook.yml, or drill.yml for a drill' },
    yes: { describe: 'Use the defaults instead of prompting' },
  },
  load: async () => (await import('./commands/new.ts')).writeFirstFile,
})
