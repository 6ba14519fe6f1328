import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { getProperty, stringOrEmpty } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import { toUtf8 } from '../../plan/encoding.ts'
import type { Json } from '../../plan/step.ts'
import type { ComposeFile } from '../../procedures/adopt/stacks.ts'

const MAX_DEPTH = 3
const SKIPPED_NAME = /^(\.|node_modules$)/

/** Lists the Compose files in and below a folder. Unreadable files and folders are skipped. */
export function listComposeFiles(folder: string, path = '', depth = 0): readonly ComposeFile[] {
  try {
    if (/\.ya?ml$/.test(path)) {
      const text = toUtf8(readFileSync(join(folder, path))).toString()
      const services = getProperty(parse(text, { merge: true, logLevel: 'error' }) as Json, 'services')
      if (!isObject(services)) return []
      return [{ path, images: mapValues(services, service => stringOrEmpty(getProperty(service, 'image'))) }]
    }
    const names =
      depth > MAX_DEPTH ? [] : readdirSync(join(folder, path)).filter(name => !SKIPPED_NAME.test(name))
    return names.sort().flatMap(name => listComposeFiles(folder, join(path, name), depth + 1))
  } catch {
    return []
  }
}
