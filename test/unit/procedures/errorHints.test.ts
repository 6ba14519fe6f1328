import { describe, expect, it } from 'vitest'
import { findHintForErrorOutput, errorHints } from '../../../src/products/errorHints.ts'

describe('meaningOf', () => {
  it.each([
    [
      'FATA[0021] This DTR has replicas that are not working correctly. Make sure existing DTR replicas are healthy before joining new ones.',
      /repair or remove/,
    ],
    [
      "Failed to wait for container: failed to poll wait container 'ab': Error response from daemon: 504 Gateway Time-out",
      /load balancer/,
    ],
    [
      "Failed to verify NFS: Problem running container 'dtr-nfs-test' from image 'x': polling failed with 60 attempts 1s apart",
      /NFS export/,
    ],
    [
      'Error response from daemon: {"message":"could not find any nodes on which the container could be created"}',
      /may not schedule/,
    ],
    [
      'docker: Error response from daemon: Conflict. The container name "/ucp" is already in use by container "abc".',
      /left over/,
    ],
    ['Error response from daemon: rpc error: code = 4 desc = context deadline exceeded', /majority/],
    ['level=fatal msg="the following required ports are blocked on your host: 179, 443"', /ss -lntp/],
    ['--live-restore daemon configuration is incompatible with swarm mode', /remove "live-restore"/],
    [
      'subnet sandbox join failed for "10.0.0.0/24": error creating vxlan interface: file exists',
      /ip link delete/,
    ],
    ['error creating vxlan interface: operation not supported', /modprobe vxlan/],
    ['could not find an available, non-overlapping IPv4 address pool among the defaults', /no free subnet/],
    [
      'failed to garbage collect: failed to mark: filesystem: filesystem: invalid checksum digest format',
      /named `link`/,
    ],
    ['level=fatal msg="no recent backup of this cluster was found"', /backup create FILE/],
    ['curl: option --unix-socket: is unknown', /curl 7.40/],
    ['write /var/lib/docker/tmp/x: no space left on device', /full/],
  ])('%s', (line, means) => expect(findHintForErrorOutput(['before', line, 'after'])).toMatch(means))

  it.each([
    ['time="2026-12-26T11:50:33Z" level=fatal msg="Address already in use"', /overlay/],
    ['FATA[0010] Address already in use', /overlay/],
    ['docker: Error response from daemon: Address already in use.', /overlay/],
    ['listen tcp 0.0.0.0:443: bind: address already in use', /that port/],
    ['nginx: [emerg] bind() to 0.0.0.0:80 failed (98: Address already in use)', /that port/],
    ['[ALERT] Starting frontend web: cannot bind socket (Address already in use) [0.0.0.0:80]', /that port/],
    ['UCP refused the login of its administrator', /time of the backup/],
  ])('%s', (line, means) => expect(findHintForErrorOutput([line])).toMatch(means))

  it('takes the newest line that is known, and says nothing of others', () => {
    expect(
      findHintForErrorOutput(['no space left on device', 'x509: certificate has expired', 'exit']),
    ).toMatch(/certificate/)
    expect(findHintForErrorOutput(['all is well', 'FATA[0001] something new'])).toBeUndefined()
    expect(findHintForErrorOutput([])).toBeUndefined()
  })

  it('has no stateful regular expression', () => {
    for (const { pattern } of errorHints) expect(pattern.flags).not.toMatch(/[gy]/)
  })
})

it.each([
  [
    'Error response from daemon: rpc error: code = DeadlineExceeded desc = context deadline exceeded',
    /lost the majority/,
  ],
  [
    'Error response from daemon: Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "docker info" command to see the current swarm status of your node.',
    /port 2377/,
  ],
  [
    'Error response from daemon: Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.',
    /docker swarm unlock/,
  ],
  [
    'Error response from daemon: rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing dial tcp 10.0.0.11:2377: connect: connection refused"',
    /nothing listens/,
  ],
  [
    'Error response from daemon: could not choose an IP address to advertise since this system has multiple addresses on interface eth0 (10.0.0.5 and 10.0.0.6)',
    /several IP addresses/,
  ],
  [
    'Get https://dtr.example.com/v2/: x509: certificate is valid for ucp.example.com, not dtr.example.com',
    /does not include the name/,
  ],
  [
    "x509: cannot validate certificate for 10.0.0.11 because it doesn't contain any IP SANs",
    /does not include the name/,
  ],
  [
    'toomanyrequests: You have reached your pull rate limit. You may increase the limit by authenticating and upgrading: https://www.docker.com/increase-rate-limit',
    /docker login/,
  ],
  ['mount.nfs: access denied by server while mounting 10.0.0.9:/export/dtr', /does not export this path/],
  ['mount.nfs: Protocol not supported', /nfsvers/],
  ['ls: cannot access /srv/images: Stale file handle', /remounts the export/],
  ['sh: 12: cannot create /mnt/.runbook-site.d1.new: Permission denied', /no_root_squash.*chown/],
  ['Get https://dtr.example.com/v2/: unauthorized: incorrect username or password', /password/],
])('knows what %s means', (line, means) => {
  expect(findHintForErrorOutput(['something before', line])).toMatch(means)
})
