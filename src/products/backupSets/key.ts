/** The file with the encryption key for backups. `runbook new` creates it next to the playbook. */
export const BACKUP_KEY_FILE = 'backup.agekey'
export const ENCRYPT_SETTING = `encrypt: { identity: file:${BACKUP_KEY_FILE} }`
