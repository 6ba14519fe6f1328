// Makes single executables: https://nodejs.org/api/single-executable-applications.html
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { listBundledPackages } from './contents.mjs'
import { fetchNode, targets } from './nodeRuntime.mjs'

const root = join(import.meta.dirname, '..')

/** Bundles the packages of team mode into `dist`, for src/team/dbos.ts. Returns the bundled packages. */
export async function bundleTeamPackages(dist) {
  const entries = ['@dbos-inc/dbos-sdk', 'pg'].map(name => `'${name}': require('${name}')`)
  const { metafile } = await build({
    absWorkingDir: root,
    stdin: { contents: `module.exports = { ${entries.join(', ')} }`, resolveDir: root },
    outfile: join(dist, 'team-packages.js'),
    bundle: true,
    platform: 'node',
    minifyWhitespace: true,
    // Optional packages, for features that team mode does not use.
    external: ['@opentelemetry/*', 'winston', 'winston-transport', '@dbos-inc/dbos-enterprise', 'pg-native'],
    metafile: true,
    logLevel: 'warning',
  })
  return listBundledPackages(metafile)
}

/** Lists the files of `dist` in its manifest, and returns the configuration of an executable that holds them. */
export function describeExecutable(dist) {
  const assets = readdirSync(dist, { recursive: true })
    .filter(path => statSync(join(dist, path)).isFile())
    .sort()
  const manifest = JSON.parse(readFileSync(join(dist, 'package.json'), 'utf8'))
  writeFileSync(join(dist, 'package.json'), JSON.stringify({ ...manifest, assets }))
  // Without compiled code, the same files fit every target.
  return {
    main: 'main.cjs',
    disableExperimentalSEAWarning: true,
    assets: Object.fromEntries(assets.map(path => [path, path])),
  }
}

export function writeExecutable(dist, config, target, path) {
  const ownTarget = `${process.platform}-${process.arch}`
  if (!(ownTarget in targets))
    throw new Error(`executables are built on ${Object.keys(targets).join(', ')}; this is ${ownTarget}`)
  const executable = join(fetchNode(target), 'bin/node')
  writeFileSync(join(dist, 'sea.json'), JSON.stringify({ ...config, executable, output: path }))
  // The Node.js that builds an executable must have the same version as the one inside.
  execFileSync(join(fetchNode(ownTarget), 'bin/node'), ['--build-sea', 'sea.json'], {
    cwd: dist,
    stdio: 'pipe',
  })
  if (!target.startsWith('darwin')) return
  // Building removes Node's signature, and macOS on arm64 starts no program without one.
  const sign = ['--force', '--sign', '-', path]
  if (process.platform === 'darwin') execFileSync('codesign', sign)
  else console.warn(`${path} starts only after this command on a Mac: codesign ${sign.join(' ')}`)
}
