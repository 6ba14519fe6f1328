/**
 * The advice that `runbook status` gives when all servers are up but clients fail, or soon will, as with an expiring certificate.
 */
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'

const describeDueCommands = ({ dueCommands = [] }: Diagnosis): string =>
  dueCommands.map(({ service, command }) => `\`${command}\` of ${service}`).join(', ')

export const migrateRestoredData: Remedy = {
  when: d => describeDueCommands(d) !== '' && d.data.is === 'intact',
  repair: () => ({ verb: 'converge' }),
  say: d => `run ${describeDueCommands(d)} on the restored data`,
}

/** A database may crash from damaged data or from a wrong setting. Only a person can tell which, so this is advice only. */
export const offerBackupOfDatabase: Remedy = {
  when: d => d.crashingDatabase !== undefined && d.backup !== 'unused' && d.data.is === 'intact',
  say: ({ crashingDatabase: { service, volume } = { service: '', volume: '' } }) =>
    `read \`runbook logs ${service} FILE\`. If the data is damaged, \`runbook restore FILE --volume ${volume}\` restores it from the backup`,
}

export const examineFailingStack: Remedy = {
  when: d => Boolean(d.stacksFailingClients?.length) && !d.dueCommands?.length && d.silent.length === 0,
  say: ({ stacksFailingClients: [stack] = [] }) =>
    `read \`runbook logs ${stack}_SERVICE FILE\`. If a release or a secret is the cause, correct it and apply, or roll back with \`runbook rollback FILE --stack ${stack}\``,
}

export const installRenewedCertificate: Remedy = {
  when: d => Boolean(d.renewableSections?.length) && d.data.is === 'intact',
  repair: () => ({ verb: 'converge' }),
  say: () => "install the playbook's renewed certificate",
}

export function renewCertificate(state: 'ended' | 'ending'): Remedy {
  const find = ({ endingCertificates = [], renewableSections = [] }: Diagnosis) =>
    endingCertificates
      .filter(({ section = '' }) => !renewableSections.includes(section))
      .find(({ hasEnded }) => hasEnded === (state === 'ended'))
  return {
    when: d => find(d) !== undefined,
    say(d) {
      const { item, section } = find(d) ?? {}
      if (!section) return `renew the ${item} in the service or proxy that serves it`
      return `get a new ${item} from your certificate authority, name its files in '${section}.certificates', and run \`runbook apply FILE\``
    },
  }
}

const WAYS_TO_ROOM = {
  engine:
    "`docker system df` on that host shows the disk usage, and `runbook prune-images FILE` removes the stacks' old images",
  volume: 'enlarge the disk, or delete data',
  storage: "enlarge the storage, or delete images and run the registry's garbage collection",
  backups: "enlarge the backup disk, or lower 'backup.keep'",
}

export const makeRoom: Remedy = {
  when: d => Boolean(d.lowDisks?.length) && d.fullDisks.length === 0 && !d.isStorageFull,
  say: ({ lowDisks: [disk] = [] }) =>
    `free disk space on ${disk?.host ?? 'this machine'}: ${WAYS_TO_ROOM[disk?.of ?? 'volume']}`,
}

export const clearFullDisks: Remedy = {
  when: d => d.fullDisks.length > 0,
  say: d => `free disk space on ${d.fullDisks.join(', ')}: ${WAYS_TO_ROOM.engine}`,
}

export const letClientIn: Remedy = {
  when: d => d.isClientLockedOut,
  say: () =>
    "if a setting locks the test client out, revert it in the playbook and apply. Otherwise check the playbook's 'client'",
  isHint: true,
}
