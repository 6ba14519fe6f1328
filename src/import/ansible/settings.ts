import type { ImportReportEntry } from '../outcome.ts'
import { decideSetting, reportDecision, differsFromAnsible } from './decisions.ts'
import type { VariableMap } from './samples.ts'
import { omitUndefined } from './task.ts'

/** The settings of an `ansible.cfg`, by `SECTION.KEY`. Those of the section `defaults` have no prefix. */
export interface Settings {
  readonly file: string
  readonly values: ReadonlyMap<string, { readonly value: string; readonly line: number }>
}

export const NO_SETTINGS: Settings = { file: '', values: new Map() }

/** Parses the format of Python's `configparser`, in which an indented line continues the value before it. */
export function parseSettings(text: string, file: string): Settings {
  const values = new Map<string, { value: string; readonly line: number }>()
  let prefix = ''
  let last: { readonly indent: number; readonly setting: { value: string } } | undefined
  for (const [i, raw] of text.split(/\r?\n/).entries()) {
    const line = raw.replace(/(^|\s);.*|^\s*#.*/, '').trim()
    const indent = raw.search(/\S/)
    const [, section] = /^\[(.+)\]/.exec(line) ?? []
    const [, key, value = ''] = /^(.+?)\s*[=:]\s*(.*)/.exec(line) ?? []
    if (line === '') continue
    if (last !== undefined && indent > last.indent) last.setting.value += `\n${line}`
    else if (section !== undefined) [prefix, last] = [section === 'defaults' ? '' : `${section}.`, undefined]
    else if (key !== undefined) {
      const setting = { value: value.replace(/^(["'])(.*)\1$/, '$2'), line: i + 1 }
      values.set(prefix + key.toLowerCase(), setting)
      last = { indent, setting }
    }
  }
  return { file, values }
}

/** Returns the value of the first of these settings that the file has. */
export function getSetting({ values }: Settings, ...names: readonly string[]): string | undefined {
  return names.map(name => values.get(name)?.value).find(Boolean)
}

/** Returns the `ansible.cfg` defaults for `become`, `become_user` and `remote_user`, in the form of play keywords. */
export function getDefaultKeywords(settings: Settings): VariableMap {
  return omitUndefined({
    become: getSetting(settings, 'privilege_escalation.become'),
    become_user: getSetting(settings, 'sudo_become_plugin.user', 'privilege_escalation.become_user'),
    remote_user: getSetting(settings, 'remote_user', 'paramiko_connection.remote_user'),
  })
}

/**
 * Returns the `ansible.cfg` defaults for the SSH user, port and key, in the form of inventory variables such as `ansible_user`.
 */
export function getDefaultLogin(settings: Settings): VariableMap {
  return omitUndefined({
    ansible_user: getDefaultKeywords(settings)['remote_user'],
    ansible_port: getSetting(settings, 'remote_port'),
    ansible_private_key_file: getSetting(settings, 'private_key_file'),
  })
}

export function reportSettings({ file, values }: Settings): readonly ImportReportEntry[] {
  return [...values].map(([name, { value, line }]) => {
    const decision = decideSetting(name, value) ?? differsFromAnsible('runbook does not know this setting')
    // Omit the name of a harmless setting, so that the report can group many such settings under one message.
    const subject = decision.effect === 'none' ? 'the setting' : `'${name}'`
    return { file, line, at: name, ...reportDecision(subject, decision) }
  })
}
