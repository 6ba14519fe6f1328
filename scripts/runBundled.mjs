// Runs a program of this repository as one file: `node scripts/runBundled.mjs test/simulation/sweep/sweep.ts [ARGUMENT …]`. What computes for minutes
// takes a sixth less processor time so than by tsx, which loads each module by itself and names each function anew as it is made.
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import updateValidators from './updateValidators.mjs'

const root = join(dirname(fileURLToPath(import.meta.url)), '..')
const [, , program, ...given] = process.argv
const entry = resolve(program)
// Packages are found from there. Two runs at once each have a file.
const file = join(root, 'node_modules/.cache/bundled', `${basename(entry, '.ts')}-${process.pid}.mjs`)

/** A `rewrite.mjs` beside the program may change each module's source. */
const rewriter = join(dirname(entry), 'rewrite.mjs')
const { rewrite = (_, source) => source } = existsSync(rewriter)
  ? await import(pathToFileURL(rewriter).href)
  : {}

/** Modules go on finding what lies beside their sources. The program itself starts others of itself: those are the bundle. */
const inTheirPlaces = {
  name: 'in their places',
  setup(build) {
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      if (path === entry) return undefined
      const places = { dirname: dirname(path), url: pathToFileURL(path).href }
      const contents = rewrite(path, readFileSync(path, 'utf8')).replace(
        /\bimport\.meta\.(dirname|url)\b/g,
        (_, name) => JSON.stringify(places[name]),
      )
      return { contents, loader: 'ts' }
    })
  },
}

updateValidators()
await build({
  entryPoints: [entry],
  outfile: file,
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node20',
  packages: 'external',
  logLevel: 'warning',
  plugins: [inTheirPlaces],
})
process.once('exit', () => rmSync(file))
process.argv = [process.execPath, file, ...given]
await import(pathToFileURL(file).href)
