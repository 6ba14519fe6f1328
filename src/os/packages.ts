import type { Op } from '../plan/step.ts'
import { APT } from './apt.ts'
import { HAS_APT, RPM_INSTALL } from './rpm.ts'

/** Installs packages on any distribution. $1, $2 and $3 are the space-separated package names for Debian, Red Hat and SUSE. */
const INSTALL_SCRIPT = `${APT}
${RPM_INSTALL}
if ${HAS_APT}; then
  export DEBIAN_FRONTEND=noninteractive
  install() { apt -q -y -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install $1; }
  install "$1" || { apt -q update && install "$1"; }
elif [ "$tool" = zypper ]; then rpm_install $3
else rpm_install $2; fi`

export interface PackageNames {
  readonly debian: readonly string[]
  readonly redHat: readonly string[]
  readonly suse: readonly string[]
}

/** Installs packages with the package manager that the host has, without removing any. */
export function installByFamilyOp({ debian, redHat, suse }: PackageNames, timeoutSeconds: number): Op {
  const lists = [debian, redHat, suse].map(names => names.join(' '))
  return { exec: { argv: ['sh', '-c', INSTALL_SCRIPT, 'runbook-install', ...lists] }, timeoutSeconds }
}
