/** The rows of remedies.ts for what fails clients although all members are up, or soon will. */
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'

const describeDueCommands = ({ dueCommands = [] }: Diagnosis): string =>
  dueCommands.map(({ service, command }) => `\`${command}\` of ${service}`).join(', ')

export const migrateRestoredData: Remedy = {
  when: d => describeDueCommands(d) !== '' && d.data.is === 'intact',
  repair: () => ({ verb: 'converge' }),
  say: d => `run ${describeDueCommands(d)} on the restored data`,
}

/** Only a person can tell damaged data from a wrong setting. */
export const offerBackupOfDatabase: Remedy = {
  when: d => d.crashingDatabase !== undefined && d.backup !== 'unused' && d.data.is === 'intact',
  say: ({ crashingDatabase: { service, volume } = { service: '', volume: '' } }) =>
    `read \`runbook logs ${service} FILE\`. If the data is damaged, \`runbook restore FILE --volume ${volume}\` goes back to the backup`,
}

export const examineFailingStack: Remedy = {
  when: d => Boolean(d.stacksFailingClients?.length) && !d.dueCommands?.length && d.silent.length === 0,
  say: ({ stacksFailingClients: [stack] = [] }) =>
    `read \`runbook logs ${stack}_SERVICE FILE\`. If a release or a secret is the cause, correct it and apply, or go back with \`runbook rollback FILE --stack ${stack}\``,
}
