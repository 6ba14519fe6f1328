import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { writePageExample } from '../support/pageExample.ts'
import { whyMissing } from '../support/programs.ts'
import { must, until } from './command.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'

const reason = whyMissing('tofu', 'ansible-playbook') ?? (await whyNoLab())
if (reason !== undefined) console.warn(`skipped: ${reason}`)

describe.skipIf(reason !== undefined)(
  'docs/terraform-and-ansible.md, with OpenTofu and Ansible on real hosts',
  () => {
    let lab: Lab
    let folder: string
    let commands: readonly string[]
    stopAtFirstFailure()
    beforeAll(async () => {
      await labDown()
      lab = await labUp({ hosts: ['m1', 'w1', 'w2'], release: 'bookworm', images: false })
      folder = mkdtempSync(join(tmpdir(), 'runbook-terraform-'))
      commands = writePageExample(folder)
      editPlaybook(['ssh', 'identityFile'], lab.keyPath)
      editPlaybook(['ssh', 'knownHosts'], [lab.knownHostsPath])
    })
    afterAll(async () => {
      await labDown()
      rmSync(folder, { recursive: true })
    })

    function editPlaybook(path: readonly string[], value: unknown): void {
      const playbook = parseDocument(readFileSync(join(folder, 'runbook.yml'), 'utf8'))
      playbook.setIn(path, value)
      writeFileSync(join(folder, 'runbook.yml'), String(playbook))
    }

    function type(line: string): Promise<string> {
      const env = 'HOME=$PWD PATH=$PWD:$PATH NO_COLOR=1 LC_ALL=C.UTF-8 TF_CLI_ARGS_apply=-auto-approve'
      const script = `cd "$0" && export ${env} && { ${line}; } 2>&1`
      return must(['sh', '-c', script, folder], { timeoutMs: 600_000 })
    }

    /** Types the page's commands, and returns what the last one prints. @param workers the lab's machine for each name */
    async function followPage(workers: { readonly [name: string]: string }): Promise<string> {
      const toMap = (machines: typeof workers): string =>
        JSON.stringify(
          Object.fromEntries(Object.entries(machines).map(([name, host]) => [name, lab.host(host).address])),
        )
      writeFileSync(
        join(folder, 'terraform.tfvars'),
        `managers = ${toMap({ m1: 'm1' })}\nworkers = ${toMap(workers)}\n`,
      )
      let output = ''
      for (const line of commands) output = await type(line.replace(/^runbook apply$/, '$& --yes'))
      console.info(output)
      return output.replaceAll(/\s+/g, ' ')
    }

    const listNodes = async (): Promise<readonly string[]> =>
      (await lab.host('m1').must(`docker node ls --format '{{.Hostname}} {{.Status}}'`)).split('\n').sort()

    test('Ansible prepares the hosts of the Terraform file, and runbook makes them a swarm', async () => {
      await followPage({ w1: 'w1' })
      expect(await lab.host('w1').must('cat /etc/motd')).toBe('One of the workers')
      expect(await listNodes()).toEqual(['m1 Ready', 'w1 Ready'])
    })

    test('one more host is joined', async () => {
      await followPage({ w1: 'w1', w2: 'w2' })
      expect(await listNodes()).toEqual(['m1 Ready', 'w1 Ready', 'w2 Ready'])
    })

    test('with one fewer, nothing is removed', async () => {
      expect(await followPage({ w2: 'w2' })).toMatch(/\b0 changes\b/)
      expect(await listNodes()).toEqual(['m1 Ready', 'w1 Ready', 'w2 Ready'])
    })

    test('ssh and the inventory script reach a host through its jump host', async () => {
      const { address } = lab.host('w1')
      editPlaybook(['hosts'], { w1: { address, jump: 'm1', roles: ['spare'] } })
      await type('runbook inventory --format ssh > ssh_config')
      const origin = `${lab.host('m1').address} `
      expect(await type(`ssh -F ssh_config w1 'echo $SSH_CLIENT'`)).toContain(origin)
      expect(
        await type(`rm -rf .ansible; ansible -i inventory.sh spare -m raw -a 'echo $SSH_CLIENT'`),
      ).toContain(origin)
    })

    test('a host leaves when that is asked for', async () => {
      await type('runbook apply --yes --prune')
      expect(await listNodes()).toEqual(['m1 Ready', 'w2 Ready'])
      editPlaybook(['hosts'], {})
    })

    test('a known name with a new address is a replaced machine', async () => {
      await lab.host('w2').kill()
      await until('w2 to be missed', 90_000, async () =>
        (await listNodes()).includes('w2 Down') ? true : undefined,
      )
      const [now, before] = [lab.host('w1').address, lab.host('w2').address]
      expect(await followPage({ w2: 'w1' })).toContain(
        `w2 is treated as a replaced machine: its address is now ${now}, but the swarm still has ${before}`,
      )
      expect(await listNodes()).toEqual(['m1 Ready', 'w2 Ready'])
      expect(await type('runbook plan --detailed-exitcode')).not.toContain('RB0247')
    })
  },
)
