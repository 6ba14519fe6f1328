// The software versions that `runbook new` lets the user choose from. Versions that are still supported are listed first.
import { OWN_APT_KEY } from '../../products/docker/source.ts'
import { type Ask, askChoice } from './questions.ts'

export interface Offer {
  readonly docker: string
  readonly about: string
  readonly install: object
  readonly todo?: string
}

const DEBIAN_PACKAGE = { manager: 'apt', packages: ['docker.io'] }
const NAME_SOURCE = 'TODO name your package source, or delete `install` if Docker is there'

const DEBIAN_OFFERS: readonly Offer[] = [
  { docker: '26.1', about: 'the package of Debian 13', install: DEBIAN_PACKAGE },
  {
    docker: '29',
    about: "Docker's own packages",
    install: {
      manager: 'apt',
      packages: ['docker-ce', 'docker-ce-cli', 'containerd.io'],
      source: `deb [signed-by=${OWN_APT_KEY}.asc] https://download.docker.com/linux/debian $codename stable`,
    },
    todo: 'TODO save https://download.docker.com/linux/debian/gpg, and add it to `install` as `key: FILE`',
  },
  {
    docker: '20.10',
    about: 'the package of Debian 12',
    install: DEBIAN_PACKAGE,
    todo: "TODO name the version of your distribution's package",
  },
]

const DOCKER_RHEL_SOURCE = `[docker-ce-stable]
name=Docker CE
baseurl=https://download.docker.com/linux/rhel/$releasever/$basearch/stable
gpgcheck=1
gpgkey=https://download.docker.com/linux/rhel/gpg`

interface System {
  readonly about: string
  readonly engines: readonly Offer[]
  readonly hasRegistryPackage: boolean
  /** The folder that the package nginx serves. */
  readonly webRoot: string
}

const DEBIAN_FAMILY = { hasRegistryPackage: true, webRoot: '/var/www/html' }
const RED_HAT_FAMILY = { hasRegistryPackage: false, webRoot: '/usr/share/nginx/html' }

const SYSTEMS = {
  debian: { ...DEBIAN_FAMILY, about: 'Debian 12 or 13', engines: DEBIAN_OFFERS },
  ubuntu: {
    ...DEBIAN_FAMILY,
    about: 'Ubuntu 22.04 to 26.04',
    engines: [{ docker: '29', about: "Ubuntu's package", install: DEBIAN_PACKAGE }],
  },
  rhel: {
    ...RED_HAT_FAMILY,
    about: 'RHEL 8 to 10, or a rebuild such as Rocky or AlmaLinux',
    engines: [
      {
        docker: '29',
        about: "Docker's own packages",
        install: {
          manager: 'dnf',
          packages: ['docker-ce', 'docker-ce-cli', 'containerd.io'],
          source: DOCKER_RHEL_SOURCE,
        },
        todo: 'TODO remove podman and runc from the hosts. RHEL 10 also needs kernel-modules-extra',
      },
    ],
  },
  amazon: {
    ...RED_HAT_FAMILY,
    about: 'Amazon Linux 2023',
    engines: [
      { docker: '25.0', about: "Amazon's package", install: { manager: 'dnf', packages: ['docker'] } },
    ],
  },
} satisfies { readonly [name: string]: System }

export async function askSystem(ask: Ask): Promise<System> {
  return SYSTEMS[await askChoice(ask, 'system', 'Which system do the hosts have?', SYSTEMS)]
}

export const DTR_OFFERS: readonly (Offer & { readonly ucp: string; readonly dtr: string })[] = [
  {
    docker: '29',
    ucp: '3.9.7',
    dtr: '2.10.0',
    about: 'with MKE 3.9 and MSR 2.10',
    install: {
      manager: 'apt',
      packages: ['docker-ee', 'docker-ee-cli', 'containerd.io'],
      source: 'deb [arch=amd64] https://packages.example.com/docker-ee noble stable-29',
    },
    todo: NAME_SOURCE,
  },
  {
    docker: '19.03',
    ucp: '3.2.6',
    dtr: '2.7.6',
    about: 'with UCP 3.2 and DTR 2.7, whose support has ended',
    install: {
      manager: 'apt',
      packages: ['docker-ee=5:19.03.5~3-0~ubuntu-bionic'],
      source: 'deb [arch=amd64] https://packages.example.com/docker-ee bionic stable-19.03',
    },
    todo: NAME_SOURCE,
  },
]

/** Asks the user to choose a Docker Engine version from `offers`. The first version is the default. */
export async function askVersions<One extends Offer>(offers: readonly One[], ask: Ask): Promise<One> {
  const versions = offers.map(({ docker }) => docker)
  const answer = await ask('docker', {
    intro: offers.map(({ docker, about }) => `  ${docker.padEnd(5)}  ${about}\n`).join(''),
    text: 'Docker Engine',
    fallback: versions[0] ?? '',
    expected: `one of ${versions.join(', ')}`,
    accepts: typed => versions.includes(typed),
  })
  return offers[versions.indexOf(answer)] as One
}
