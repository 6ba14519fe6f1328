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

/** True for a system folder, such as /etc, where a recursive chown or chmod would break the host. */
export function holdsSystemFiles(path: string): boolean {
  return (
    /^\/(|bin|boot|dev|etc|home|lib|lib64|proc|run|sbin|sys|usr|var)$/.test(path) ||
    PROTECTED_FOLDERS.includes(path)
  )
}
