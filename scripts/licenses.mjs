// Collects the licences of bundled packages, which must accompany every copy.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const licenseSeparator = `\n${'-'.repeat(80)}\n\n`

/** @param inputs paths of the files that were bundled, from the project's root */
export function licenses(root, inputs) {
  const folders = inputs.flatMap(path => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [])
  return [...new Set(folders)]
    .sort()
    .map(folder => {
      const { name, version, license } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
      const file = readdirSync(join(root, folder)).find(one => /^licen[cs]e/i.test(one))
      if (license === undefined && file === undefined) throw new Error(`${folder} does not say its licence`)
      const text = file === undefined ? '' : `\n${readFileSync(join(root, folder, file), 'utf8').trim()}\n`
      return `${name} ${version} (${license ?? 'see below'})\n${text}`
    })
    .join(licenseSeparator)
}
