import { runFlags } from './flags.ts'
import { defineCommand } from './commandEntry.ts'

const planFlags = ['dry-run', 'commands', 'yes', ...runFlags] as const

export const backupCommand = defineCommand({
  usage: 'backup <what> <file>',
  actions: {
    create: {
      description: 'Create a backup of the cluster',
      ignores: ['json', 'volume', 'service', 'read-data'],
    },
    trial: {
      description:
        "Run a test restore: restore a backup's volumes and services next to the live ones, check them, and remove the copies",
      ignores: ['json', 'read-data'],
    },
    verify: {
      description: "Verify a backup's files and checksums",
      ignores: [...planFlags, 'volume', 'service'],
    },
    fetch: {
      description:
        'Copy the backups from the restic repository into `backup.to`, for example on a new controller',
      ignores: ['json', 'volume', 'service', 'read-data'],
    },
    list: {
      description: 'List the backups, with their age and whether they are complete',
      ignores: [...planFlags.filter(flag => flag !== 'verbose'), 'volume', 'service', 'read-data'],
    },
  },
  description: 'Create, list, verify, test-restore or fetch backups',
  positionals: {
    what: { describe: 'The action', choices: ['create', 'verify', 'trial', 'list', 'fetch'] },
    file: { describe: 'The playbook' },
  },
  flags: ['set', 'volume', 'service', 'read-data', 'dry-run', 'commands', 'yes', 'json', ...runFlags],
  flagOverrides: {
    set: {
      preferred: 'backup',
      describe:
        'The name of the backup. For create, it defaults to a timestamp; for verify and trial, to the backup that restore would use. --set NAME=VALUE overrides a playbook variable',
    },
    volume: { describe: 'Test-restore only these volumes (a,b); may be repeated' },
    service: { describe: "Test-restore only these services from the playbook's `services` (a,b)" },
  },
  requiredArguments: 'create, verify, trial, list or fetch, and a playbook',
  load: async () => (await import('./commands/backup.ts')).backup,
})

export const restoreCommand = defineCommand({
  usage: 'restore <file>',
  description:
    "Restore the lost parts of a cluster, or one volume or service, from a backup. You must type the cluster's name to confirm",
  positionals: { file: { describe: 'The playbook' } },
  flags: [
    'set',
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
  ],
  flagOverrides: {
    set: {
      preferred: 'backup',
      describe:
        'The name of the backup; defaults to the newest complete backup in which the required data is neither marked nor damaged. If all later backups are marked or damaged, a full restore takes each volume from the newest backup with an intact copy of it. --set NAME=VALUE overrides a playbook variable',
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
  load: async () => (await import('./commands/restore.ts')).restore,
})
