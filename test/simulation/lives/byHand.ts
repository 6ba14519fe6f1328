import { activateNode, renewCertificates } from './damage.ts'
import { fitPlaybookToBackup, isOutsideWorkingSwarm } from './data.ts'
import { forceLeave } from './secondSwarm.ts'
import { listManagers, savePlaybook, type Site, withKey } from './site.ts'

/** Something that the program asks a person to decide and to do. `act` returns false if there is nothing to do. */
interface Request {
  readonly answer: string
  readonly pattern: RegExp
  readonly act: (site: Site, ...groups: string[]) => boolean
}

/** Edits the playbook, unless an edit that was never accepted is to be taken back first. Nobody takes back an edit that was asked for. */
function editAccepted(site: Site, key: string, value: unknown): boolean {
  if (JSON.stringify(site.playbook) !== JSON.stringify(site.acceptedPlaybook)) return false
  savePlaybook(site, withKey(site.playbook, key, value))
  site.acceptedPlaybook = site.playbook
  return true
}

const requests: readonly Request[] = [
  {
    answer: 'ends a drain that was not intended',
    pattern: /docker node update --availability active (\w+)/g,
    act: activateNode,
  },
  {
    answer: 'renews a certificate',
    pattern: /(?:ENDED|ends in) \d+ days[^}]*"item":"[^"]*certificate/g,
    act(site) {
      renewCertificates(site)
      return true
    },
  },
  {
    answer: 'does without a name that the certificate lacks',
    pattern: /or remove them from 'ucp\.sans'/g,
    act(site) {
      if (site.playbook.ucp?.sans === undefined) return false
      if (!editAccepted(site, 'ucp.sans', null)) savePlaybook(site, withKey(site.playbook, 'ucp.sans', null))
      return true
    },
  },
  {
    answer: 'does without a certificate that lacks a name',
    pattern: /^  the certificate is not for .*?, but for DNS:(ucp|dtr)\./gm,
    act: (site, product) =>
      site.playbook[product as 'ucp' | 'dtr']?.certificates !== undefined &&
      editAccepted(site, `${product}.certificates`, null),
  },
  {
    answer: "does without a certificate that UCP's only manager would need by hand",
    pattern: /there is no second UCP manager that could authenticate/g,
    act: site =>
      site.playbook.ucp?.certificates !== undefined && editAccepted(site, 'ucp.certificates', null),
  },
  {
    answer: 'clears a locked swarm off a removed node',
    pattern: /host (\w+) has swarm data that is locked/g,
    act: (site, host) => isOutsideWorkingSwarm(site, host) && forceLeave(site, host),
  },
  {
    answer: 'discards the writes of a second swarm',
    pattern: /may be discarded, run docker swarm leave --force on ([\w, ]+)/g,
    act: (site, hosts) => hosts.split(', ').filter(host => forceLeave(site, host)).length > 0,
  },
  {
    answer: 'names the engine version that hosts or a backup already have',
    pattern: /set docker\.version to (?:the installed version, )?((\d+\.\d+)\.\d+)/g,
    act(site, release, version) {
      const docker = { version, install: { manager: 'apt', packages: [`docker.io=${release}`] } }
      const isNewer = Number(version) > Number(site.playbook.docker?.version)
      return isNewer && editAccepted(site, 'docker', docker)
    },
  },
  {
    answer: 'names the version of UCP that hosts already have',
    pattern: /write ([\d.]+): UCP cannot be downgraded/g,
    act: (site, version) =>
      site.playbook.ucp?.version !== version && editAccepted(site, 'ucp.version', version),
  },
  {
    answer: 'makes the playbook fit a backup',
    pattern: /first make the playbook fit the backup.*?--set ([\w-]+)/g,
    act: fitPlaybookToBackup,
  },
  {
    answer: 'lists former managers again',
    pattern: /list ([\w, ]+) under (\w+)\.managers in the playbook/g,
    act(site, former, section) {
      const managers = [...new Set([...former.split(', '), ...listManagers(site.playbook)])]
      return editAccepted(
        site,
        `${section}.managers`,
        managers.length % 2 === 0 ? managers.slice(0, -1) : managers,
      )
    },
  },
  {
    answer: 'lists former replicas again',
    pattern: /list ([\w, ]+) under dtr\.replicas in the playbook/g,
    act(site, former) {
      const listed = site.playbook.dtr?.replicas ?? []
      const unlisted = (hosts: readonly string[]) =>
        hosts.filter(host => !listed.some(replica => replica.host === host))
      const hosts = unlisted(former.split(', '))
      // The number of replicas must stay odd.
      const spare = unlisted(['d1', 'd2', 'd3', 'd4', 'd5'])
        .filter(host => !hosts.includes(host))
        .slice(0, hosts.length % 2)
      const added = [...hosts, ...spare].map(host => ({ host }))
      return hosts.length > 0 && editAccepted(site, 'dtr.replicas', [...listed, ...added])
    },
  },
  {
    answer: 'lists a former member again',
    pattern: /keep one of (\w+)[\w, ]* under 'registry\.hosts'/g,
    act: (site, host) =>
      editAccepted(site, 'registry.hosts', [host, ...(site.playbook.registry?.hosts ?? [])]),
  },
  {
    answer: 'takes back a refused edit',
    pattern: /replicas run \((\w+) at (\d+)/g,
    act(site, host, port) {
      const index = site.playbook.dtr?.replicas.findIndex(replica => replica.host === host)
      return editAccepted(site, `dtr.replicas.${index}.httpsPort`, Number(port))
    },
  },
  {
    answer: 'takes back a refused edit',
    pattern: /serves images from ([\d.]+):(\S+), and there is no sign/g,
    act: (site, server, path) => editAccepted(site, 'storage.url', `nfs://${server}${path}`),
  },
  {
    answer: 'takes back a refused edit',
    pattern: /created with the setting (\w+) = (\d+)/g,
    act: (site, key, value) => editAccepted(site, `swarm.${key}`, Number(value)),
  },
  {
    answer: 'takes back a refused edit',
    pattern: /the registry keeps its images in nfs \((\S+)\), the playbook says/g,
    act: (site, url) => site.playbook.storage?.url !== url && editAccepted(site, 'storage.url', url),
  },
]

/** Does the first thing that the screens ask of a person and that needs no runbook command. Returns the answer's name. */
export function answerByHand(site: Site, text: string): string | undefined {
  return requests.find(({ pattern, act }) =>
    [...text.matchAll(pattern)].some(([, ...groups]) => act(site, ...groups)),
  )?.answer
}

/** Does the work of the `onChange` step in steps.yml, as RB0918 asks when the host no longer has that step. */
export function loadReleaseByHand({ simulation }: Site, host: string): void {
  const { files = {} } = simulation.hosts[host] ?? {}
  const release = files['/etc/app/release']
  if (release) files['/etc/app/loaded'] = { ...release }
}
