# Reads UCP's configuration into $all, from the API or else from the swarm config $name (UCP 3.0).
# shellcheck disable=SC2154
name=
all=$(as_admin -H 'Accept: application/toml' "$url/api/ucp/config-toml") || {
  code=$?
  # Go template that finds the swarm config holding UCP's configuration, for UCP 3.0, which has no API for it.
  name=$(docker service inspect --format '{{range .Spec.TaskTemplate.ContainerSpec.Configs}}{{if eq "/etc/ucp/ucp.toml" .File.Name}}{{.ConfigName}}{{end}}{{end}}' ucp-agent 2>/dev/null) && [ -n "$name" ] || exit "$code"
  all=$(docker config inspect --format '{{printf "%s" .Spec.Data}}' "$name") || exit "$code"
}
