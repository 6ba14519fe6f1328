# `list_anonymous LABEL` prints `VOLUME STACK SERVICE current|earlier written|unwritten PATH` for each anonymous volume of the containers
# with that label. A current task runs, or is the newest of its service.
# Docker copies the image's files into a new volume before the start, and keeps their times. Those files do not count as written.
list_anonymous() {
  containers=$(api --fail "http://localhost/containers/json?all=1&$(filter "$1")") || exit
  printf %s "$containers" | grep -q '"Name":"[0-9a-f]\{64\}"' || return 0
  containers=$(docker ps --all --quiet --filter "label=$1") || exit
  # A line about the container, then a line for each of its volumes.
  task_format='{{index .Config.Labels "@STACK_LABEL@"}}|{{index .Config.Labels "@SERVICE_LABEL@"}}'
  task_format=$task_format'|{{.State.Running}}|{{.Created}}|{{.State.StartedAt}}|{{range .HostConfig.Mounts}}{{.Source}} {{end}}'
  task_format=$task_format'{{range .Mounts}}{{if .Name}}{{println}}{{.Name}}|{{.Source}}|{{.Destination}}{{end}}{{end}}'
  services=
  for id in $containers; do
    lines=$(docker inspect --format "$task_format" "$id" 2>&1) ||
      case $lines in *[Nn]'o such'*) continue ;; *) fail "$lines" ;; esac
    IFS='|' read -r stack service running created started named <<END
$lines
END
    case "$running$services " in false*" $service "*) task=earlier ;; *) task=current ;; esac
    services="$services $service"
    printf '%s\n' "$lines" | sed 1d | while IFS='|' read -r volume folder path; do
      case " $named " in *" $volume "*) continue ;; esac
      written=$(find "$folder" -ignore_readdir_race -type f \( -newermt "$created" -o -newerct "$started" \) -print -quit 2>/dev/null) ||
        [ ! -d "$folder" ] || written=unknown
      case $started in 0001-*) written= ;; esac
      if [ -n "$written" ]; then state=written; else state=unwritten; fi
      echo "$volume $stack $service $task $state $path"
    done
  done
}
