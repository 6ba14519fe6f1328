import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import updateValidators from './updateValidators.mjs'

/** Bundles a program whose modules go on finding what lies beside their sources. The entry starts others of itself: those are the bundle. */
export async function bundleInPlace(entry, outfile, rewrite = (_path, source) => source) {
  const load = ({ path }) => {
    if (path === entry) return undefined
    const places = { dirname: dirname(path), url: pathToFileURL(path).href }
    const contents = rewrite(path, readFileSync(path, 'utf8')).replace(
      /\bimport\.meta\.(dirname|url)\b/g,
      (_, name) => JSON.stringify(places[name]),
    )
    return { contents, loader: 'ts' }
  }
  updateValidators()
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    packages: 'external',
    logLevel: 'warning',
    plugins: [{ name: 'in their places', setup: bundler => bundler.onLoad({ filter: /\.ts$/ }, load) }],
  })
}
