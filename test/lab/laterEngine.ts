import { archiveSource, offerPackages } from './archive.ts'
import type { LabHost } from './harness.ts'

/** The `docker` section for hosts that were raised with `engine: 'debian'`. */
export const debianEngine = { version: '20.10' } as const

/** What a playbook says of Docker Engine to have the later one. */
export const laterEngine = {
  version: '20.10.25',
  install: {
    manager: 'apt',
    packages: ['docker.io=20.10.25+dfsg1-1lab'],
    source: archiveSource,
  },
} as const

/**
 * Debian 12 has one version of Docker Engine. Makes a later one of it, which differs by what it calls itself: what is tried is the upgrade, with
 * dpkg and all restarts.
 */
export async function offerLaterEngine(hosts: readonly LabHost[]): Promise<void> {
  await offerPackages(
    hosts,
    `apt-get download -q docker.io || { apt-get update -q && apt-get download -q docker.io; }
dpkg-deb -R docker.io_20.10.24*.deb package
rm docker.io_*.deb
sed -i 's/20\\.10\\.24+dfsg1/20.10.25+dfsg1/g' package/usr/sbin/dockerd
sed -i 's/^Version: .*/Version: 20.10.25+dfsg1-1lab/' package/DEBIAN/control
dpkg-deb -Znone -b package docker.io.deb >/dev/null`,
  )
}
