import { expect, it } from 'vitest'
import { findDisruptionsInCommand } from '../../../../src/steps/kinds/disruptions.ts'

const describeDisruptions = (argv: readonly string[]): string =>
  findDisruptionsInCommand({ argv })
    .map(
      ({ on, effect }) =>
        `${effect} ${on === 'host' ? on : 'unit' in on ? on.unit : `package ${on.package}`}`,
    )
    .join(', ')

it.each([
  ['sudo /bin/systemctl --no-block restart docker.service containerd', 'restart docker, restart containerd'],
  ['dockerd --validate && (timeout 60 service docker restart) >/dev/null 2>&1', 'restart docker'],
  ['if true; then /etc/init.d/haproxy stop; fi', 'stop haproxy'],
  [`bash -ec 'systemctl stop "docker"; sync'\nsystemctl enable --now docker`, 'stop docker, start docker'],
  [
    'DEBIAN_FRONTEND=noninteractive apt-get -y install \\\n docker-ce=5:24.0',
    'try-restart package docker-ce',
  ],
  ['rpm -Uvh /tmp/containerd.io-1.6.9-3.el8.x86_64.rpm', 'try-restart package containerd.io'],
  ['apt-get update && apt-get -y dist-upgrade', 'try-restart package *'],
  ['dnf -y update', 'try-restart package *'],
  ['shutdown -r now', 'restart host'],
  ['systemctl status docker; systemctl disable docker; systemctl --user restart docker', ''],
  ['echo "now; systemctl stop docker" # systemctl stop docker', ''],
  ["cat >/usr/local/bin/off <<'END'\nsystemctl stop docker\nEND\ncommand -v reboot", ''],
  ['apt-get -s upgrade; rpm -qi docker-ce', ''],
])('sees in %j: %s', (shell, observed) => {
  expect(describeDisruptions(['sh', '-c', shell])).toBe(observed)
})

it('takes the words of argv as they are', () => {
  expect(describeDisruptions(['logger', 'done; reboot'])).toBe('')
})
