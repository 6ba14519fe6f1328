import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { expect, it } from 'vitest'
import { noSshd } from '../../unit/hosts/sshd.ts'
import { type OwnHost, ownHost } from './ownHost.ts'

/** What follows a change comes exactly once, whatever becomes of the controller. */

const fileSays = (path: string, text: string): boolean =>
  existsSync(path) && readFileSync(path, 'utf8').includes(text)

const restarts = `case $1 in
  show) echo LoadState=loaded; echo ActiveState=active; echo UnitFileState=enabled ;;
  enable | is-active | reset-failed) ;;
  *) sleep 0.3; echo "$*" >>$root/calls ;;
esac
`

const withServer = ({ root }: OwnHost, server: string): string => `
  - name: Its servers
    file: { path: ${root}/chrony.conf, content: "server ${server}\\n" }
  - name: Somebody else
    waitFor: { command: { argv: [test, -e, ${root}/go] }, withinSeconds: 300 }
  - name: Time service
    service: { name: chrony, state: restarted }
    onChange: [Its servers]
`

it.skipIf(noSshd !== undefined)(
  `a restart, after its controller was killed right before it${noSshd === undefined ? '' : ` (${noSshd})`}`,
  async () => {
    const host = await ownHost(restarts)
    const { root, notes } = host
    try {
      const isChanged = (server: string) => () => fileSays(`${root}/chrony.conf`, server)
      const mine = host.desk('mine', withServer(host, 'one'))
      await host.killWhen(isChanged('one'), mine, 'apply', 'site.yml', '-y')
      expect([host.calls(), readdirSync(`${notes}/time-service@w1`)]).toEqual(['', ['its-servers']])
      writeFileSync(`${root}/go`, '')
      expect(await host.run(mine, 'resume', '-y')).toMatchObject({ code: 0 })
      expect(host.calls()).toBe('restart chrony\n')
      expect((await host.run(mine, 'apply', 'site.yml', '-y')).output).toContain('no changes')

      rmSync(`${root}/go`)
      host.desk('mine', withServer(host, 'two'))
      await host.killWhen(isChanged('two'), mine, 'apply', 'site.yml', '-y')
      writeFileSync(`${root}/go`, '')
      expect(await host.run(mine, 'abandon', '-y')).toMatchObject({ code: 0 })
      const other = host.desk('other', withServer(host, 'two'))
      expect((await host.run(other, 'plan', 'site.yml')).output).toMatch(
        /1 change on .* 1 ~ Time service \[pending since run \S+/,
      )
      expect(await host.run(other, 'apply', 'site.yml', '-y')).toMatchObject({ code: 0 })
      expect(host.calls()).toBe('restart chrony\nrestart chrony\n')
      expect((await host.run(other, 'apply', 'site.yml', '-y')).output).toContain('no changes')
    } finally {
      host.end()
    }
  },
)

const noRoot = noSshd ?? (userInfo().uid === 0 ? undefined : 'only root reboots')

/** The host is down for a moment, and then starting. With the file `hold`, it goes down only after six queries that find `abandoned`. */
const reboots = `case $1 in
  is-system-running) cat $root/state
    if [ -e $root/abandoned ] && echo >>$root/abandoned && [ $(wc -l <$root/abandoned) -ge 6 ]; then rm -f $root/hold; fi ;;
  reboot) echo reboot >>$root/calls
    echo stopping >$root/state
    setsid sh -c "while [ -e $root/hold ]; do sleep 0.1; done; sleep 2; rm -r /run/runbook/owed/$name; echo starting >$root/state; sleep 2; echo running >$root/state" >/dev/null 2>&1 & ;;
esac
`

it.skipIf(noRoot !== undefined)(
  `a reboot, after its controller was killed while the host went down${noRoot === undefined ? '' : ` (${noRoot})`}`,
  async () => {
    const host = await ownHost(reboots)
    writeFileSync(`${host.root}/state`, 'running\n')
    const { root } = host
    const steps = `
  - name: Settings
    file: { path: ${root}/grub, content: "quiet\\n" }
  - name: Reboot
    reboot: { withinSeconds: 60 }
    onChange: [Settings]
`
    try {
      const mine = host.desk('mine', steps)
      await host.killWhen(() => host.calls() !== '', mine, 'apply', 'site.yml', '-y')
      const { code, output: result } = await host.run(mine, 'resume', '-y')
      expect([code, host.calls(), readFileSync(`${root}/state`, 'utf8')], result).toEqual([
        0,
        'reboot\n',
        'running\n',
      ])
      expect((await host.run(mine, 'apply', 'site.yml', '-y')).output).toContain('no changes')

      // The same, and somebody else begins anew while the host is on its way.
      rmSync(`${root}/grub`)
      writeFileSync(`${root}/hold`, '')
      await host.killWhen(() => host.calls() !== 'reboot\n', mine, 'apply', 'site.yml', '-y')
      expect(await host.run(mine, 'abandon', '-y')).toMatchObject({ code: 0 })
      writeFileSync(`${root}/abandoned`, '')
      const again = await host.run(host.desk('other', steps), 'apply', 'site.yml', '-y')
      expect([again.code, host.calls()], again.output).toEqual([0, 'reboot\nreboot\n'])
      expect(readFileSync(`${root}/state`, 'utf8')).toBe('running\n')
    } finally {
      host.end()
    }
  },
)
