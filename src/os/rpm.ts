import { embedScript } from '../embed/script.ts'

/** Shell test for Debian-based systems. Looks for apt-cache rather than apt-get, because SUSE ships a zypper wrapper named apt-get. */
export const HAS_APT = 'command -v apt-cache >/dev/null'

export const RPM_TOOL = embedScript('os/rpmTool.sh')
export const RPM_INSTALL = embedScript('os/rpmInstall.sh')

export const repositoryFolders = {
  yum: '/etc/yum.repos.d',
  dnf: '/etc/yum.repos.d',
  zypper: '/etc/zypp/repos.d',
} as const
