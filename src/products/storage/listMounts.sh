# Prints a line for each mount of a running container: the folder of the host, a tab, and the path to what the container sees there.
list_mounts() {
  docker container inspect --format \
    '{{if .State.Pid}}{{range .Mounts}}{{.Source}}{{"\t"}}/proc/{{$.State.Pid}}/root{{.Destination}}{{"\n"}}{{end}}{{end}}' "$1" 2>/dev/null
}
