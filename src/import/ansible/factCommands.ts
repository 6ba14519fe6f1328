const ROUTE = 'ip -4 route get 192.0.2.1 | sed -n'
const DMI = 'cat /sys/devices/virtual/dmi/id'

/** For each Ansible fact, a shell command that prints the value that Ansible would gather. */
const COMMANDS: { readonly [name: string]: string } = {
  ansible_distribution_release: '. /etc/os-release; echo "$VERSION_CODENAME"',
  ansible_architecture: 'uname -m',
  ansible_machine: 'uname -m',
  ansible_kernel: 'uname -r',
  ansible_fqdn: 'hostname -f 2>/dev/null || uname -n',
  ansible_domain: '{ hostname -f 2>/dev/null || uname -n; } | cut -s -d . -f 2-',
  ansible_python_version: 'python3 -c "import platform; print(platform.python_version())"',
  ansible_python_executable: 'command -v python3',
  ansible_userspace_bits: 'getconf LONG_BIT',
  ansible_selinux_status: 'if selinuxenabled 2>/dev/null; then echo enabled; else echo disabled; fi',
  ansible_selinux_mode: '{ getenforce 2>/dev/null || echo disabled; } | tr A-Z a-z',
  ansible_system_vendor: `${DMI}/sys_vendor 2>/dev/null || echo NA`,
  ansible_product_name: `${DMI}/product_name 2>/dev/null || echo NA`,
  ansible_apparmor_status:
    'if [ -e /sys/kernel/security/apparmor ]; then echo enabled; else echo disabled; fi',
  ansible_machine_id: 'cat /etc/machine-id',
  ansible_default_ipv4_address: `${ROUTE} 's/.* src \\([^ ]*\\).*/\\1/p'`,
  ansible_default_ipv4_interface: `${ROUTE} 's/.* dev \\([^ ]*\\).*/\\1/p'`,
  ansible_default_ipv4_gateway: `${ROUTE} 's/.* via \\([^ ]*\\).*/\\1/p'`,
}

/** For each Ansible fact that is a list, a shell command that prints one item in each line. */
export const LISTS: { readonly [name: string]: string } = {
  ansible_all_ipv4_addresses: String.raw`ip -4 -o address | sed -n '/ inet 127[.]/!s/.* inet \([0-9.]*\).*/\1/p'`,
  ansible_interfaces: 'ls /sys/class/net',
}

/** Shell commands that print numeric Ansible facts. The processor commands count the way Ansible does on x86. */
export const COUNTS: { readonly [name: string]: string } = {
  ansible_processor_cores: `awk '/^cpu cores/ { n = $NF } END { print n ? n : 1 }' /proc/cpuinfo`,
  ansible_processor_count: `awk '/^processor/ { all++ } /^physical id/ && !seen[$NF]++ { n++ } END { print n ? n : all }' /proc/cpuinfo`,
  ansible_swaptotal_mb: `awk '/^SwapTotal/ { print int($2 / 1024) }' /proc/meminfo`,
}

/** Matches the facts about network interfaces, such as `ansible_eth0`. */
export const INTERFACE = /^ansible_(lo|(?:eth|en[ops]|bond|br|docker|tun|wg)\d[a-z\d]*)$/

/**
 * Returns the shell command that prints an Ansible fact of type string.
 * Even the hostname needs a command, because runbook's built-in `machine.hostname` cannot be read for another host.
 */
export function findFactCommand(name: string): string | undefined {
  const [, device] = INTERFACE.exec(name.replace(/_ipv4_address$/, '')) ?? []
  if (device !== undefined && name.endsWith('_ipv4_address'))
    return String.raw`ip -4 -o address show dev ${device} | sed -n '1s/.* inet \([0-9.]*\).*/\1/p'`
  return { ...COMMANDS, ansible_nodename: 'uname -n', ansible_hostname: 'uname -n | cut -d . -f 1' }[name]
}
