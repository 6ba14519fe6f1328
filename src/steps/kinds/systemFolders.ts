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

/** True for a top-level or system folder. runbook refuses to delete such a folder. */
export function isSystemFolder(path: string): boolean {
  return /^\/[^/]*$/.test(path) || PROTECTED_FOLDERS.includes(path)
}

/** True for a system folder in which a recursive chown or chmod would break the host. */
export function isSystemCriticalFolder(path: string): boolean {
  return (
    /^\/(|bin|boot|dev|etc|home|lib|lib64|proc|run|sbin|sys|usr|var)$/.test(path) ||
    PROTECTED_FOLDERS.includes(path)
  )
}
