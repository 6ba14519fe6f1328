import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { exits } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { completeCommandLine } from './completion.ts'
import { undefinedOnError } from '../plan/undefinedOnError.ts'

/**
 * Tab completion scripts, by shell. Each script passes the command line to runbook in the environment variable
 * RUNBOOK_COMPLETE, and reads back one candidate per line.
 */
const COMPLETION_SCRIPTS = {
  bash: `# runbook in bash: eval "$(runbook completion bash)"
_runbook() {
  local line=\${COMP_LINE:0:COMP_POINT} word about file
  local typed=\${line##*[[:space:]]}
  COMPREPLY=()
  while IFS=$'\\t' read -r word about; do
    if [[ $word == '*.'* ]]; then
      # Not there before bash 4.
      compopt -o filenames -o plusdirs 2>/dev/null
      while IFS= read -r file; do COMPREPLY+=("$file"); done < <(compgen -f -X "!$word" -- "$2")
    elif [[ $word == "$typed"* ]]; then
      # To bash a word begins behind = and @ too.
      COMPREPLY+=("\${word:\${#typed}-\${#2}}")
    fi
  done < <(RUNBOOK_COMPLETE=$line runbook completion bash 2>/dev/null)
}
complete -o nosort -o default -F _runbook runbook 2>/dev/null || complete -o default -F _runbook runbook
`,
  zsh: `#compdef runbook
# runbook in zsh: source <(runbook completion zsh), after compinit
_runbook() {
  local -a found files
  local word about
  while IFS=$'\\t' read -r word about; do
    if [[ $word == '*'* ]]; then files+=($word); else found+=("\${word//:/\\\\:}\${about:+:$about}"); fi
  done < <(RUNBOOK_COMPLETE="\${(j: :)words[1,CURRENT-1]} $PREFIX" runbook completion zsh 2>/dev/null)
  (( $#found )) && _describe -V runbook found
  (( $#files )) && _files -g "$files"
}
if [[ $funcstack[1] == _runbook ]]; then _runbook; else compdef _runbook runbook; fi
`,
  fish: `# runbook in fish: runbook completion fish | source
function __runbook_complete
  set -lx RUNBOOK_COMPLETE (commandline -cp | string collect)
  for found in (runbook completion fish 2>/dev/null)
    switch $found
      case '\\*.*'
        __fish_complete_suffix (string sub -s 2 -- $found)
      case '\\*'
        __fish_complete_path (commandline -ct)
      case '*'
        echo $found
    end
  end
end
complete -c runbook -f -k -a '(__runbook_complete)'
`,
} as const

/** Prints the completion script for a shell or, when called by that script, the completion candidates. */
export function completion(args: { readonly shell: keyof typeof COMPLETION_SCRIPTS }, io: Io): number {
  const { RUNBOOK_COMPLETE: line } = io.env
  if (line === undefined) {
    io.out(COMPLETION_SCRIPTS[args.shell])
    return exits.ok
  }
  const { words, files = [] } = completeCommandLine(line, folder => listRunIds(join(io.cwd, folder)))
  for (const { word, about } of words) io.out(`${word}\t${about}\n`)
  for (const pattern of files) io.out(`${pattern}\n`)
  return exits.ok
}

function listRunIds(folder: string): readonly string[] {
  const names = undefinedOnError(() => readdirSync(folder)) ?? []
  return names.filter(name => /^\d{8}-\d{6}-/.test(name)).sort()
}
