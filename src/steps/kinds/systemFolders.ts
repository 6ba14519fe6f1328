const PROTECTED_FOLDERS = [
  '/var/lib',
  '/var/log',
  '/var/run',
  '/usr/bin',
  '/usr/lib',
  '/usr/sbin',
  '/usr/share',
  '/usr/local',
  '/etc/systemd',
]

/** True for a top-level or system folder, which no step deletes as a whole. */
export function isSystemFolder(path: string): boolean {
  return /^\/[^/]*$/.test(path) || PROTECTED_FOLDERS.includes(path)
}

/**
 * True for a system folder whose files must keep their individual owners and modes.
 * False for a data folder such as /data.
 */
export function holdsSystemFiles(path: string): boolean {
  return (
    /^\/(|bin|boot|dev|etc|home|lib|lib64|proc|run|sbin|sys|usr|var)$/.test(path) ||
    PROTECTED_FOLDERS.includes(path)
  )
}
