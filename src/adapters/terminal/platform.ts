import { CommandError } from './exit.ts'

/** Refuses to run on Windows, which cannot fsync a directory, so the run's journal could be lost in a crash. */
export function requireSupportedPlatform(platform: NodeJS.Platform = process.platform): void {
  if (platform !== 'win32') return
  throw new CommandError(
    'usage',
    'runbook does not change hosts from Windows',
    'run it in WSL 2 (https://learn.microsoft.com/windows/wsl/install); nothing was changed',
  )
}
