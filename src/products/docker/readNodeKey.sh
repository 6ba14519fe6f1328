# Prints the swarm's unlock key, then a manager's key file. With `$folder`, both come from the backup that was fetched there.
# Without it, the unlock key comes from stdin.
folder=${1-} path=swarm/certificates/swarm-node.key
if [ -z "$folder" ]; then
  root=$(docker info --format '{{.DockerRootDir}}') && cat - "$root/$path"
elif [ -e "$folder/unlock-key" ]; then
  cat "$folder/unlock-key" && tar -xOf "$folder/swarm.tar" "$path"
fi
