import { defineCommand } from './commandEntry.ts'

export const inventoryCommand = defineCommand({
  usage: 'inventory <file>',
  description:
    "Print a playbook's hosts, roles and sites as an Ansible inventory, an ssh_config file or JSON",
  positionals: { file: { describe: 'The playbook' } },
  flags: ['format', 'list', 'host', 'set'],
  flagOverrides: {
    format: { describe: 'The output format', choices: ['ansible', 'ssh', 'json'], default: 'ansible' },
  },
  requiredArguments: 'a playbook',
  load: async () => (await import('./commands/inventory.ts')).inventory,
})
