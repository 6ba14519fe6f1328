import { openTargets, type Send, type TargetIo, type TargetSettings } from '../adapters/notices/targets.ts'
import { TEAM_FILE, type TeamSettings } from './settings.ts'

export type NoticeTargets = ReadonlyMap<keyof TargetSettings, Send>

const TIMEOUT_MS = 60_000

/** Creates a sender for each notification target in team.yml (mail, webhook, command), and resolves their secrets. */
export async function openNoticeTargets(
  { tell = {}, link }: Pick<TeamSettings, 'tell' | 'link'>,
  io: TargetIo,
): Promise<NoticeTargets> {
  const options = { file: TEAM_FILE, link, timeoutMs: TIMEOUT_MS }
  if (!('length' in tell)) return openTargets(tell, options, io)
  io.err(
    `'tell' in ${TEAM_FILE} is notified only about schedules; to include changes, write tell: { command: [...] }\n`,
  )
  const send = (await openTargets({ command: tell }, options, io)).get('command')
  return new Map([['command', async notice => (notice.event === 'schedule' ? send?.(notice) : undefined)]])
}
