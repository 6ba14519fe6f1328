/** Finds the programs that a command line visibly runs. This is a guess from the text, since quotes are not parsed. */

const SYSTEM_FOLDER = /^(?:\/usr)?\/s?bin\//

/** Patterns for what may precede a program's name, such as `then`, `NAME=VALUE` or `sudo -u USER`. */
const WRAPPERS = [
  /^(?:then|else|do|exec|nohup|\w+=\S*) /,
  /^(?:sudo|doas)(?: (?:-[AbEHiknPSs]*[CDghpRrTtUu]|--(?:user|group|chdir|host|prompt|role|type)) \S+| -\S+)* /,
  // In `runuser -u USER PROGRAM -c …`, the `-c` is an option of PROGRAM, so try this pattern before the one for `runuser -c`.
  /^runuser(?=(?: -\S+| [^- ]\S*(?= -))*? (?:-[mp]*u|--user))(?: (?:-[mp]*[ugGw]|--(?:user|group|supp-group)) \S+| -\S+)* /,
  /^(?:su|runuser)(?: \S+)*? (?:-[flmpP]*c |--(?:session-)?command[= ])/,
  /^(?:ba|da)?sh(?: -\w*o \w+| -\S+)*? -[a-z]*c /,
  /^(?:env|nice|ionice)(?: -[uCnc] \S+| -\S*)* /,
  /^timeout(?: -[ks] \S+| -\S+)* \S+ /,
]

/** Strips wrappers from the start of a command. For example, `sudo timeout 5 rm x` becomes `rm x`. */
export function withoutWrappers(command: string): string {
  const bare = command.replace(SYSTEM_FOLDER, '')
  const wrapper = WRAPPERS.find(pattern => pattern.test(bare))
  return wrapper ? withoutWrappers(bare.replace(wrapper, '')) : bare
}

/** Splits a shell line into commands. Removes quotes, extra spaces and wrappers such as `sudo`. */
export function listShellCommands(line: string): readonly string[] {
  return line
    .replaceAll(/\$\{\{.*?\}\}/g, '$VALUE')
    .replaceAll(/\\\n|["']/g, '')
    .split(/&&|\|\||[;|\n]/)
    .map(command => withoutWrappers(command.trim().replaceAll(/\s+/g, ' ')))
    .filter(command => command !== '')
}

const XARGS = /^xargs(?: -[adEILnPs] \S+| -\S+)* /

export const isXargsRm = (command: string): boolean =>
  XARGS.test(command) && /^(?:\S*\/)?rm(?: |$)/.test(withoutWrappers(command.replace(XARGS, '')))
