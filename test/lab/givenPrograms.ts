// Puts an engine or a registry that no package offers onto the hosts of Debian 13.
import { existsSync, linkSync, mkdirSync, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { must } from './command.ts'
import { hostDirectory, type HostSpec, type Layout } from './layout.ts'

/** A folder with `dockerd` and `docker-proxy`. */
export const givenEngine = process.env['RUNBOOK_LAB_ENGINE']
/** A folder with Distribution's `registry`. */
const givenRegistry = process.env['RUNBOOK_LAB_REGISTRY']

/** Unpacks the package $1, puts the program $2 and its version into it, and leaves the new package in the working folder. */
const REPACK_REGISTRY = `set -e
dpkg-deb -R "$1" package
cp "$2" package/usr/bin/docker-registry
rm -f package/DEBIAN/md5sums
version=$("$2" --version | sed 's/.* v\\{0,1\\}//')
sed -i "s/^Version: .*/Version: $version/" package/DEBIAN/control
dpkg-deb -Znone -b package "$(basename "$1")"
rm -r package`

/** Replaces the packaged programs of a new host by the given ones. A host that installs the registry's package gets the given one too. */
export async function installGivenPrograms(of: Layout, host: HostSpec, root: string): Promise<void> {
  /** Hosts share one copy of each file, which `make` writes. */
  const place = async (path: string, make: (copy: string) => Promise<unknown>): Promise<void> => {
    const copy = join(of.runDirectory, 'given', path)
    const own = join(hostDirectory(of, host.name), 'upper', path)
    if (existsSync(own)) return
    for (const file of [copy, own]) mkdirSync(dirname(file), { recursive: true })
    if (!existsSync(copy)) await make(copy)
    linkSync(copy, own)
  }
  if (givenEngine !== undefined)
    for (const name of ['dockerd', 'docker-proxy'])
      await place(`usr/sbin/${name}`, copy => must(['cp', join(givenEngine, name), copy]))
  if (givenRegistry === undefined) return
  const program = join(givenRegistry, 'registry')
  await place('usr/bin/docker-registry', copy => must(['cp', program, copy]))
  const archive = 'var/lib/lab/archive'
  for (const name of readdirSync(join(root, archive)).filter(file => file.startsWith('docker-registry_')))
    await place(join(archive, name), copy =>
      must(['sh', '-c', REPACK_REGISTRY, 'sh', join(root, archive, name), program], { cwd: dirname(copy) }),
    )
}
