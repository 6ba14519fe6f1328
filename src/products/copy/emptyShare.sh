# Fails if a folder lies on a network file system and has files, which a restore would move away.
folder=$1
[ -d "$folder" ] || exit 0
usage=$(df -P "$folder") || exit
source=$(printf '%s\n' "$usage" | awk 'NR == 2 { print $1 }')
case $source in *:* | //*) ;; *) exit 0 ;; esac
first=$(find "$folder/" -mindepth 1 ! -name lost+found -print -quit) || exit
[ -n "$first" ] || exit 0
echo "runbook: $folder was empty when the plan was made, but is now the share $source, whose files may belong to the original cluster. Unmount it, and remove the step that mounts it from this playbook" >&2
exit 3
