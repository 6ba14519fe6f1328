# Standard input: a line `VOLUME STACK HOST [BORN filled|empty [RESTORE] [former=HOST …]]` for each volume whose home to record, or `VOLUME` alone to
# forget it. A config cannot change, so the newest counts. A volume that was barred on this host is opened again.
. ./volumes.sh
while read -r name stack home; do
  [ -n "$name" ] || continue
  older=$(docker config ls --quiet --filter "label=@HOME_LABEL@=$name") || exit
  set -- --label "@HOME_LABEL@=$name"
  [ "$stack" = @NO_STACK@ ] || set -- "$@" --label "@STACK_LABEL@=$stack"
  [ -z "$stack" ] || echo "$home" | docker config create "$@" \
    "runbook_volume_$(date +%s%N)" - >/dev/null || exit
  echo "$older" | xargs -r docker config rm >/dev/null || exit
  ! find_volume "$name" || mkdir -p "$data" || exit
done
