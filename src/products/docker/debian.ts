// Debian's own package of Docker Engine, `docker.io`.
import { embedScript } from '../../embed/script.ts'

/** The Docker Engine version that each Debian release ships, newest first. Source: packages.debian.org/docker.io */
export const DEBIAN_ENGINES = [
  { release: '13', version: '26.1' },
  { release: '12', version: '20.10' },
  { release: '11', version: '20.10' },
] as const

export const isDebianEnginePackage = (name: string): boolean => /^docker\.io($|[=/])/.test(name)

export const DEBIAN_INSTALL_SCRIPT_NAME = 'runbook-docker-debian'

export const DEBIAN_INSTALL_SCRIPT = embedScript('products/docker/installFromDebian.sh')
