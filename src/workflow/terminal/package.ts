import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** Returns the folder that contains schemas/ and playbooks/: the checkout, or `dist` in a build. */
export function findPackageRoot(): string {
  let folder = import.meta.dirname
  while (!existsSync(join(folder, 'package.json'))) {
    const parent = dirname(folder)
    if (parent === folder) throw new Error('the package.json of runbook is gone: install it again')
    folder = parent
  }
  return folder
}

export function packageVersion(): string {
  const { version } = JSON.parse(readFileSync(join(findPackageRoot(), 'package.json'), 'utf8')) as {
    version: string
  }
  return version
}

/** Returns the `--help` text that the build stored next to the bundle, or undefined when running from source. */
export function readPrebuiltHelp(): string | undefined {
  try {
    return readFileSync(join(import.meta.dirname, 'help.txt'), 'utf8')
  } catch {
    return undefined
  }
}
