import type { Json } from '../../plan/step.ts'

/** Maps each os-release ID to Ansible's distribution name, its OS family, and sample releases as 'version:codename'. */
const SYSTEMS: { readonly [id: string]: readonly [string, string, string] } = {
  debian: ['Debian', 'Debian', '12:bookworm 13:trixie 11:bullseye 10:buster'],
  ubuntu: ['Ubuntu', 'Debian', '24.04:noble 22.04:jammy 20.04:focal 18.04:bionic'],
  rhel: ['RedHat', 'RedHat', '9.4:Plow 8.10:Ootpa'],
  rocky: ['Rocky', 'RedHat', '9.4: 8.10:'],
  almalinux: ['AlmaLinux', 'RedHat', '9.4:'],
  centos: ['CentOS', 'RedHat', '9:Stream 7:Core'],
  fedora: ['Fedora', 'RedHat', '40:'],
  amzn: ['Amazon', 'RedHat', '2023:NA'],
  ol: ['OracleLinux', 'RedHat', '9.4:NA'],
  sles: ['SLES', 'Suse', '15.6:6'],
  'opensuse-leap': ['openSUSE Leap', 'Suse', '15.6:6'],
  arch: ['Archlinux', 'Archlinux', 'NA:NA'],
}

/** Operating systems that runbook's steps do not support. A task that runs only on these is never needed. */
export const UNSUPPORTED_SYSTEMS: ReadonlySet<Json | undefined> = new Set(
  'AIX Darwin DragonFly FreeBSD HP-UX MacOSX NetBSD OpenBSD SmartOS Solaris SunOS Windows Win32NT'.split(' '),
)

export interface SampleSystem {
  readonly machine: { readonly [name: string]: Json }
  readonly facts: { readonly [name: string]: Json }
}

export const SAMPLE_SYSTEMS: readonly SampleSystem[] = Object.entries(SYSTEMS).flatMap(
  ([id, [, , releases]]) =>
    releases.split(' ').map((entry, i) => {
      const [release = '', codename = ''] = entry.split(':')
      return {
        machine: { distribution: id, release },
        facts: {
          ansible_distribution_release: codename,
          ansible_architecture: i === 1 ? 'aarch64' : 'x86_64',
        },
      }
    }),
)

/** Returns a CEL expression for the host's Linux distribution or OS family, spelled as Ansible does. */
export function buildSystemName(of: 'distribution' | 'family'): string {
  const names = Object.entries(SYSTEMS).map(([id, row]) => `"${id}": "${row[of === 'family' ? 1 : 0]}"`)
  return `{${names.join(', ')}}[machine.distribution]`
}
