import { embedScript } from '../embed/script.ts'
import { quote } from '../plan/quote.ts'

const CHOOSE_MODE = embedScript('hosts/agent/chooseMode.sh')

/** Helper functions at the top of every exported bash script. The helpers pass secrets on stdin, to hide them from `ps`. */
export const BASH_HEAD = String.raw`declare -A target port jump root rootpw
words=() vars=() input=''
host() { target[$1]=$2 port[$1]=$3 jump[$1]=$4 root[$1]=$5 rootpw[$1]=${'$'}{6-}; }
title() { printf '\n== %s\n' "$1"; }
stop() { printf 'STOP: %s\n' "$1" >&2; exit 1; }
agree() { local said; read -r -p "$1 Type yes to go on: " said </dev/tty && [ "$said" = yes ] || stop 'not confirmed'; }
q() { local w; for w in "$@"; do printf "'%s' " "${'$'}{w//\'/\'\\\'\'}"; done; }
json() { local s=${'$'}{1//\\/\\\\}; s=${'$'}{s//\"/\\\"}; s=${'$'}{s//${'$'}'\n'/\\n}; s=${'$'}{s//${'$'}'\t'/\\t}; s=${'$'}{s//${'$'}'\r'/\\r}; printf '"%s"' "$s"; }
as_url() { local LC_ALL=C s=$1 c; while [ -n "$s" ]; do c=${'$'}{s:0:1} s=${'$'}{s:1}; case $c in [A-Za-z0-9._~-]) printf %s "$c" ;; *) printf %%%02X "'$c" ;; esac; done; }
as_base64() { printf %s "$1" | base64 | tr -d '\n'; }
as_shell() { local s; s=$(q "$1"); case $1 in '' | *[!A-Za-z0-9_@%+=:,./-]*) printf %s "${'$'}{s% }" ;; *) printf %s "$1" ;; esac; }
pinned() { # NAME FILE SHA256: the file the plan was made with, or none
  [ "$(sha256sum < "$2" | cut -d' ' -f1)" = "$3" ] || stop "$2 has changed since the plan was made"
  local text; text=$(cat "$2"; printf .); printf -v "$1" %s "${'$'}{text%.}"
}
reach() { # HOST COMMAND: runs it there as root; standard input goes along
  local via=() become=''
  [ -z "${'$'}{jump[$1]}" ] || via=(-J "${'$'}{target[${'$'}{jump[$1]}]}:${'$'}{port[${'$'}{jump[$1]}]}")
  case ${'$'}{root[$1]} in nopasswd) become='sudo -n ' ;; password) become="sudo -S -p '' " ;; esac
  { [ "${'$'}{root[$1]}" != password ] || printf '%s\n' "${'$'}{rootpw[$1]}"; cat; } |
    ${'$'}{RUNBOOK_SSH:-ssh} -o BatchMode=yes ${'$'}{via[@]+"${'$'}{via[@]}"} -p "${'$'}{port[$1]}" "${'$'}{target[$1]}" "${'$'}become sh -c $(q "$2")"
}
call() { # HOST SECONDS [FIRST]: runs words with vars and input, after the shell code FIRST
  local i remote=${'$'}{3-} name
  for ((i = 0; i < ${'$'}{#vars[@]}; i += 2)); do
    name=${'$'}{vars[i]}
    remote+="IFS= read -r b; $name=\$(printf %s \"\$b\" | base64 -d; printf .); $name=${'\\$'}{$name%.}; export $name; "
  done
  {
    for ((i = 1; i < ${'$'}{#vars[@]}; i += 2)); do printf %s "${'$'}{vars[i]}" | base64 | tr -d '\n'; echo; done
    printf %s "$input"
  } | reach "$1" "${'$'}{remote}exec timeout $2 $(q "${'$'}{words[@]}")"
}
on() { # HOST SECONDS FAILS-ON: a command that changes something; its output is shown
  local log code; log=$(mktemp); chmod 600 "$log"
  # Without this folder, steps would keep their records where runbook does not look for root's.
  call "$1" "$2" '[ "$(id -u)" != 0 ] || mkdir -p -m 700 /var/lib/runbook; ' 2>&1 | tee "$log"; code=${'$'}{PIPESTATUS[0]}
  if [ -n "$3" ] && grep -qP -- "$3" "$log"; then code=1; fi
  rm -f "$log"; return "$code"
}
choose_mode=${quote(CHOOSE_MODE)}
put() { # HOST PATH MODE: writes input as a whole file
  printf %s "$input" | reach "$1" "$choose_mode; mkdir -p $(q "$(dirname "$2")") && umask 077 && t=\$(mktemp $(q "$2.XXXXXX")) && cat > \"\$t\" && { [ ! -f $(q "$2") ] || chown --reference=$(q "$2") \"\$t\" 2>/dev/null || :; } && rb_choose_mode $3 $(q "$2") && chmod \$rb_mode \"\$t\" && mv -f \"\$t\" $(q "$2")"
}
judge() { # held|needs|until HOST SECONDS WHAT: shows what words say until a person sees that it is so
  local said end=$((SECONDS + $3))
  while :; do
    printf -- '-- %s: does the output below show that %s?\n' "$2" "$4"
    call "$2" 30 2>&1 | head -c 4000; printf '(exit %s)' "${'$'}{PIPESTATUS[0]}"
    read -r -p $'\n[y: yes, n: no, Enter: ask again] ' said </dev/tty || stop 'there is no terminal to ask for confirmation'
    case $said in y) return 0 ;; n) return 1 ;; esac
    if [ "$1" != held ] && ((SECONDS > end + 600)); then return 1; fi
    [ "$1" = held ] || sleep 2
  done
}
late() { # NAME HOST WHAT secret|open FILTER [EMPTY-IF-SAYS]: a value that is known only now
  local text
  if [ -n "${'$'}{6-}" ] && [[ $(call "$2" 30 2>&1) == *"$6"* ]]; then printf -v "$1" %s ''; return; fi
  if [ -n "$5" ]; then
    text=$(call "$2" 30 | sh -c "$5") || stop "$3 could not be read on $2"
  else
    [ "$4" = secret ] || call "$2" 30
    if [ "$4" = secret ]; then read -rs -p "Value of $3 on $2: " text </dev/tty; else read -r -p "Value of $3 on $2: " text </dev/tty; fi
  fi
  [ -n "$text" ] || stop "$3 on $2 is empty"
  printf -v "$1" %s "$text"
}`

/** Bash function that prompts before a step that has `confirm`. It returns 1 if the operator chooses to skip the step. */
export const CONFIRM_FUNCTION = `confirm() {
  local said
  while read -r -p "$1 (yes / skip / stop) " said </dev/tty; do
    case $said in y | yes) return 0 ;; skip) return 1 ;; stop) break ;; esac
  done
  stop 'not confirmed'
}`
