import type { Io } from '../adapters/terminal/io.ts'
import { type CommandEntry, defineCommand } from './commandEntry.ts'
import { runFlags } from './flags.ts'

/**
 * Wraps a command handler so that it receives the `--backup` flag as `args.set`. Internally and in stored run logs, the name of a
 * backup is called `set`.
 */
function withBackupAsSet<Args>(handler: (args: Args, io: Io) => Promise<number>) {
  return (args: Args & { readonly backup?: string }, io: Io) => handler({ ...args, set: args.backup }, io)
}

const onPlaybook = {
  positionals: { file: { describe: 'The playbook' } },
  requiredArguments: 'a playbook',
  load: async () => withBackupAsSet((await import('./commands/backup.ts')).backup),
}
const planFlags = ['dry-run', 'commands', 'yes', ...runFlags, 'set'] as const
const chosenBackup = { describe: 'The name of the backup; defaults to the backup that restore would use' }

export const backupCommand: CommandEntry = {
  usage: 'backup',
  description: 'Create, list, verify, test-restore or fetch backups',
  flags: [],
  subcommands: [
    defineCommand({
      ...onPlaybook,
      usage: 'create <file>',
      description: 'Create a backup of the cluster',
      flags: ['backup', ...planFlags],
      flagOverrides: { backup: { describe: 'The name of the backup; defaults to a timestamp' } },
      fixedArgs: { what: 'create' },
    }),
    defineCommand({
      ...onPlaybook,
      usage: 'trial <file>',
      description:
        "Run a test restore: restore a backup's volumes and services next to the live ones, check them, and remove the copies",
      flags: ['backup', 'volume', 'service', ...planFlags],
      flagOverrides: {
        backup: chosenBackup,
        volume: { describe: 'Test-restore only these volumes (a,b); may be repeated' },
        service: { describe: "Test-restore only these services from the playbook's `services` (a,b)" },
      },
      fixedArgs: { what: 'trial' },
    }),
    defineCommand({
      ...onPlaybook,
      usage: 'verify <file>',
      description: "Verify a backup's files and checksums",
      flags: ['backup', 'read-data', 'json', 'set'],
      flagOverrides: { backup: chosenBackup },
      fixedArgs: { what: 'verify' },
    }),
    defineCommand({
      ...onPlaybook,
      usage: 'fetch <file>',
      description:
        'Copy the backups from the restic repository into `backup.to`, for example after moving runbook to a new machine',
      flags: ['backup', ...planFlags],
      fixedArgs: { what: 'fetch' },
    }),
    defineCommand({
      ...onPlaybook,
      usage: 'list <file>',
      description: 'List the backups, with their age and whether they are complete',
      flags: ['verbose', 'json', 'set'],
      fixedArgs: { what: 'list' },
    }),
  ],
}

export const restoreCommand = defineCommand({
  usage: 'restore <file>',
  description:
    "Restore the lost parts of a cluster, or one volume or service, from a backup. You must type the cluster's name to confirm",
  positionals: { file: { describe: 'The playbook' } },
  flags: [
    'backup',
    'from',
    'volume',
    'to',
    'path',
    'service',
    'repository',
    'dry-run',
    'commands',
    'yes-name',
    ...runFlags,
    'set',
  ],
  flagOverrides: {
    backup: {
      describe:
        'The name of the backup; defaults to the newest complete backup whose required data is intact, meaning neither suspect nor damaged. A full restore may take a volume from a later backup, if that backup has an intact copy of the volume',
    },
    from: {
      describe:
        "Restore a backup of another environment, given by its playbook. That environment's hosts are not contacted",
    },
    to: {
      describe:
        'With --volume: the host to restore the volume on; defaults to its original node, or else to another suitable one',
    },
  },
  requiredArguments: 'a playbook',
  load: async () => withBackupAsSet((await import('./commands/restore.ts')).restore),
})
