// Makes single executables: https://nodejs.org/api/single-executable-applications.html
import { execFileSync } from 'node:child_process'
import { chmodSync, copyFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { inject } from 'postject'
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

/** Returns the blob with main.cjs and all other files of `dist`. It holds no compiled code, so it fits every target. */
export function createBlob(dist) {
  const ownTarget = `${process.platform}-${process.arch}`
  if (!(ownTarget in targets))
    throw new Error(`executables are built on ${Object.keys(targets).join(', ')}; this is ${ownTarget}`)
  const assets = readdirSync(dist, { recursive: true })
    .filter(path => statSync(join(dist, path)).isFile())
    .sort()
  const manifest = JSON.parse(readFileSync(join(dist, 'package.json'), 'utf8'))
  writeFileSync(join(dist, 'package.json'), JSON.stringify({ ...manifest, assets }))
  const config = {
    main: 'main.cjs',
    output: 'sea.blob',
    disableExperimentalSEAWarning: true,
    assets: Object.fromEntries(assets.map(path => [path, path])),
  }
  writeFileSync(join(dist, 'sea.json'), JSON.stringify(config))
  // Only the version of Node.js that wrote a blob can read it.
  const node = join(fetchNode(ownTarget), 'bin/node')
  execFileSync(node, ['--experimental-sea-config', 'sea.json'], { cwd: dist, stdio: 'pipe' })
  return readFileSync(join(dist, config.output))
}

export async function writeExecutable(target, blob, path) {
  copyFileSync(join(fetchNode(target), 'bin/node'), path)
  chmodSync(path, 0o755)
  await inject(path, 'NODE_SEA_BLOB', blob, {
    sentinelFuse: 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2',
    machoSegmentName: 'NODE_SEA',
  })
  if (!target.startsWith('darwin')) return
  // Injecting removes Node's signature, and macOS on arm64 starts no program without one.
  const sign = ['--force', '--sign', '-', path]
  if (process.platform === 'darwin') execFileSync('codesign', sign)
  else console.warn(`${path} starts only after this command on a Mac: codesign ${sign.join(' ')}`)
}
