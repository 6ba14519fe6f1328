import { defineCommand } from './commandEntry.ts'

const load = () => import('./commands/sandbox.ts')
const image = { image: { describe: 'The image; defaults to team/app:latest' } }

export const sandboxCommand = defineCommand({
  usage: 'sandbox',
  description:
    'Practise on simulated hosts, in a folder that is isolated from real ones. Without a subcommand, shows what is broken in the sandbox',
  flags: [],
  load: async () => (await load()).sandboxStatus,
  subcommands: [
    defineCommand({
      usage: 'up [file]',
      description:
        'Create the folder sandbox/ with a copy of a playbook, and simulate its hosts. Restarts an existing sandbox',
      positionals: {
        file: { describe: 'The playbook; defaults to runbook.yml, or else to an example with nine hosts' },
      },
      flags: ['bare', 'set'],
      load: async () => (await load()).sandboxUp,
    }),
    defineCommand({
      usage: 'down',
      description: 'Stop the simulated hosts. They keep their state, and the folder stays a sandbox',
      flags: [],
      load: async () => (await load()).sandboxDown,
    }),
    defineCommand({
      usage: 'break <part> [names..]',
      description:
        "Simulate a failure: power off a host, a site or the storage, unmount a host's share, stop a Docker engine, wipe a disk or the images, or move an address",
      positionals: {
        part: {
          describe: 'What to break',
          choices: ['host', 'site', 'storage', 'share', 'engine', 'disk', 'images', 'address'],
        },
        names: { describe: 'The hosts or sites' },
      },
      flags: [],
      requiredArguments: 'host, site, storage, share, engine, disk, images or address',
      load: async () => (await load()).sandboxBreak,
    }),
    defineCommand({
      usage: 'repair [names..]',
      description: 'Power hosts and storage back on, and start stopped engines. Wiped data stays lost',
      positionals: { names: { describe: 'Hosts, sites or storage; defaults to all of them' } },
      flags: [],
      load: async () => (await load()).sandboxRepair,
    }),
    defineCommand({
      usage: 'push [image]',
      description: 'Push an image, as a client would. Exits with 15 if the push fails',
      positionals: image,
      flags: [],
      load: async () => (await load()).sandboxPush,
    }),
    defineCommand({
      usage: 'pull [image]',
      description: 'Pull an image, as a client would. Exits with 15 if the pull fails',
      positionals: image,
      flags: [],
      load: async () => (await load()).sandboxPull,
    }),
    defineCommand({
      usage: 'data <volume> [rows..]',
      description:
        'Add rows to a volume through its service, as a client would, and list all its rows. Exits with 15 if no running task uses the volume',
      positionals: {
        volume: { describe: 'The volume, such as shop_orders' },
        rows: { describe: 'The rows to add' },
      },
      flags: [],
      requiredArguments: 'a volume',
      load: async () => (await load()).sandboxData,
    }),
    defineCommand({
      usage: 'serve',
      description: "Run the sandbox's server in the foreground. Other commands start it when they need it",
      flags: [],
      load: async () => (await load()).sandboxServe,
    }),
  ],
})
