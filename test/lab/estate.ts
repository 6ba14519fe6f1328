import type { Lab } from './harness.ts'

/** What the engine has, and a manager's swarm: asked in one call, as each start of Docker's own client costs a host a tenth of a second. */
const lists = [
  ...['containers/json?all=1', 'volumes', 'networks', 'images/json?all=1'],
  ...['nodes', 'services', 'configs', 'secrets'],
]

/** Where the lists begin in what the observation prints. */
const ENGINE = 'engine'

/** Files outside what the system itself keeps writing: Debian's sudo notes by itself that a password was right once. */
const observation = `set -eu -o pipefail
find /etc /root /usr/local /srv /home -xdev ! -name .sudo_as_admin_successful -printf '%p %y %m %u %l\\n' | sort
find /etc /root /usr/local /srv /home -xdev ! -name .sudo_as_admin_successful -type f -exec sha256sum {} + | sort
echo units; find /lib/systemd/system /run/systemd/system -printf '%p %y %l\\n' | sort
echo ${ENGINE}; curl -sS --unix-socket /run/docker.sock ${lists.map(list => `'http://docker/${list}'`).join(' ')}`

interface Listed {
  readonly [member: string]: unknown
  readonly Spec?: { readonly [member: string]: unknown }
}

/**
 * What of an engine's object changes only when somebody changes it. A manager that answers late is seen as unreachable for a moment: that is
 * its health, and nobody's change.
 */
function lasting({ Id, ID, Name, Names, Image, RepoTags, State, Driver, Spec }: Listed): string {
  const wanted = [Spec?.['Name'], Spec?.['Role'], Spec?.['Availability']]
  return JSON.stringify([
    Id ?? ID,
    Name ?? Names,
    Image,
    RepoTags,
    typeof State === 'string' && State,
    Driver,
    ...wanted,
  ])
}

/** The lines of one list, or why there is none, as on a worker. */
function linesOf(list: string, text: string): readonly string[] {
  const answer = JSON.parse(text) as
    | readonly Listed[]
    | { readonly Volumes: readonly Listed[] | null }
    | { readonly message: string }
  if ('message' in answer) return [list, answer.message]
  return [list, ...('Volumes' in answer ? (answer.Volumes ?? []) : answer).map(lasting).sort()]
}

/**
 * What a dry run must leave alone counts as the state of each host, line by line: its files, its containers with their state, volumes,
 * networks, images, and on managers what the swarm holds. Two equal answers: nothing was changed in between; different ones show what was.
 */
export async function estateOf(lab: Lab): Promise<Readonly<Record<string, readonly string[]>>> {
  const observed = await Promise.all(
    lab.hosts.map(async host => {
      const found = await host.exec(`bash -c '${observation.replaceAll("'", `'\\''`)}'`)
      if (found.code !== 0) throw new Error(`could not look at ${host.name}: ${found.err}`)
      const lines = found.out.trim().split('\n')
      const engine = lines.lastIndexOf(ENGINE)
      const answers = lines.slice(engine + 1)
      if (answers.length !== lists.length)
        throw new Error(`${host.name} did not answer everything: ${answers.join('\n')}`)
      return [
        host.name,
        [...lines.slice(0, engine), ...answers.flatMap((text, at) => linesOf(lists[at] ?? '', text))],
      ] as const
    }),
  )
  return Object.fromEntries(observed)
}
