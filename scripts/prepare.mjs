// npm runs this before it packs, when it installs a git address or a folder, and after `npm ci`.
// It builds the program, and fails if npm would otherwise pack or install a package without one.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { isStale } from './stale.mjs'

const { env } = process
const root = realpathSync(join(import.meta.dirname, '..'))
const leadsHere = path => existsSync(path) && realpathSync(path) === root
const hasTools = () => existsSync(join(root, 'node_modules/esbuild'))

// For `npm install --global` of a git address, as pre-commit does it, npm before version 12 hands `global` on to the
// installation that it runs in its temporary clone: https://github.com/npm/cli/issues/8440
if (env.npm_config_global === 'true' && env.npm_execpath !== undefined) {
  // Without `--install-links`, that puts a link to the clone in place of the folder into which npm is about to unpack, and npm then deletes
  // the clone. So the folder is put back. To fail instead would leave no program either, since an earlier installation is gone by now.
  const isTemporaryClone = env._PACOTE_NO_PREPARE_ !== undefined
  const destination = join(env.npm_config_global_prefix ?? '', 'lib/node_modules/runbook')
  if (isTemporaryClone && leadsHere(destination)) {
    unlinkSync(destination)
    mkdirSync(destination)
  }
  // The development packages end up nowhere.
  if (!hasTools()) {
    const local = ['--global=false', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund']
    const { status } = spawnSync(process.execPath, [env.npm_execpath, 'ci', ...local], { stdio: 'inherit' })
    if (status !== 0) process.exit(status ?? 1)
  }
}

// `npm ci --omit=dev` in a checkout has nothing to build with, and promises no program.
const needsProgram = env.npm_lifecycle_event === 'prepack' || !leadsHere(env.npm_config_local_prefix ?? root)
// For a git address, npm asks twice.
if (hasTools()) {
  if (isStale()) await import('./build.mjs')
} else if (needsProgram && isStale()) {
  process.stderr.write(
    `runbook is not built, and its build tools are missing. Run "npm ci" in ${root}, and try again.\n`,
  )
  process.exitCode = 1
}
