import { existsSync, linkSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readExample, valuesOf } from './example.ts'
import type { HostSpec, Layout } from './layout.ts'
import { hostDirectory } from './layout.ts'

const programs = ['usr/sbin/dockerd', 'usr/bin/docker']
const debianVersion = '20.10.24+dfsg1'

/**
 * Docker Enterprise's engine cannot be had. Gives a new host of Debian 12 its own engine, under the version that dtr-ha.yml installs.
 * @param root the root file system of Debian 12
 */
export function renumberEngine(of: Layout, host: HostSpec, root: string): void {
  const packages = valuesOf(readExample('dtr-ha.yml')).docker?.install?.packages ?? []
  const version = /docker-ee=\d+:([\d.]+)/.exec(packages.join())?.[1]
  if (version === undefined) throw new Error('dtr-ha.yml names no version of docker-ee')
  for (const program of programs) {
    // Hosts share one copy, on the disk and in memory.
    const copy = join(of.runDirectory, 'engine', program)
    const own = join(hostDirectory(of, host.name), 'upper', program)
    if (existsSync(own)) continue
    for (const path of [copy, own]) mkdirSync(dirname(path), { recursive: true })
    if (!existsSync(copy)) {
      const bytes = readFileSync(join(root, program))
      const number = `${version}+lab`.padEnd(debianVersion.length, '0')
      for (let at = bytes.indexOf(debianVersion); at >= 0; at = bytes.indexOf(debianVersion, at))
        bytes.write(number, at)
      writeFileSync(`${copy}.new`, bytes, { mode: 0o755 })
      renameSync(`${copy}.new`, copy)
    }
    linkSync(copy, own)
  }
}
