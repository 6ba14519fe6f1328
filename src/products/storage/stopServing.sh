# Prints the running containers of DTR replica $1 that take clients or use the storage. Its database keeps its vote.
list_serving() { docker ps --format '{{.Names}}' | grep -E "^dtr-(nginx|api|registry|jobrunner)-$1\$"; }
