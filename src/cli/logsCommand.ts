import { defineCommand } from './commandEntry.ts'

export const logsCommand = defineCommand({
  usage: 'logs <what> <file>',
  description: 'Print the logs of a service, a stack or a product, from all its hosts',
  positionals: {
    what: {
      describe:
        'The service, stack or product, such as shop_web, shop, docker, ucp, dtr, registry or loadBalancer',
    },
    file: { describe: 'The playbook' },
  },
  flags: ['follow', 'since', 'tail', 'limit', 'json', 'set'],
  flagOverrides: {
    since: { describe: 'How far back to read (90s, 10m, 2d)' },
    json: { describe: 'Print each line as JSON' },
  },
  requiredArguments: 'a service, a stack or a product, and a playbook',
  load: async () => (await import('./commands/logs.ts')).logs,
})
