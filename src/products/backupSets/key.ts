/** The file with the backups' key that `runbook new` writes, beside the playbook. */
export const BACKUP_KEY_FILE = 'backup.agekey'
export const ENCRYPT_SETTING = `encrypt: { identity: file:${BACKUP_KEY_FILE} }`
