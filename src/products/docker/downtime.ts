import { scriptCommand } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'

export const DOWNTIME_SCRIPT_NAME = 'runbook-docker-downtime'

/** Prints the current time, and then a line for each node with its name, its state and the time of its last change. */
const DOWNTIME_SCRIPT = `date +%s
docker node ls --quiet | xargs docker node inspect --format '{{.Description.Hostname}} {{.Status.State}} {{.UpdatedAt.Unix}}'`

export const nodeDowntimeFact: Fact<{ readonly [host: string]: number }> = {
  name: 'docker.downtime',
  about:
    'For how many seconds, at least, a manager has listed each node as down: {host: seconds}. Used only by `status`.',
  scope: 'cluster',
  volatile: true,
  probe: () => scriptCommand(DOWNTIME_SCRIPT, DOWNTIME_SCRIPT_NAME, []),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    const now = Number.parseInt(stdout, 10)
    const nodes = [...stdout.matchAll(/^(\S+) down (\d+)$/gm)]
    return Object.fromEntries(nodes.map(([, host = '', since]) => [host, Math.max(0, now - Number(since))]))
  },
}
