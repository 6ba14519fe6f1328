import { Quit } from './exit.ts'

/** Throws Quit on Windows, which cannot sync a directory and so cannot make a journal durable. */
export function requireSupportedPlatform(platform: NodeJS.Platform = process.platform): void {
  if (platform !== 'win32') return
  throw new Quit(
    'usage',
    'runbook does not change hosts from Windows',
    'run it in WSL 2 (https://learn.microsoft.com/windows/wsl/install); nothing was changed',
  )
}
