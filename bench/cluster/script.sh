#!/bin/sh
# A cluster as people script it: the vendor's commands in their order, over OpenSSH. It looks at nothing, and waits only where the vendor's
# next command would be refused. Given by environment: SSH_CONFIG, STAGES (a file for the times), PASSWORD, LICENSE, M1 (address), versions.
set -eu
at() { ssh -F "$SSH_CONFIG" "$@"; }
# The administrator's password goes by standard input, as the first line of it.
admin() {
  host=$1
  shift
  printf '%s\n' "$PASSWORD" |
    at "$host" "read -r UCP_PASSWORD; export UCP_USERNAME=admin UCP_PASSWORD UCP_ADMIN_PASSWORD=\$UCP_PASSWORD; $*"
}
begin() { echo "$1 $(date +%s%3N)" >>"$STAGES"; }

begin ucp.install
at m1 'cat >/root/docker_subscription.lic' <"$LICENSE"
admin m1 docker container run --rm --name ucp -e UCP_ADMIN_PASSWORD -v /var/run/docker.sock:/var/run/docker.sock \
  -v /root/docker_subscription.lic:/config/docker_subscription.lic \
  "docker/ucp:$UCP_VERSION" install --host-address "$M1" --admin-username admin --san ucp.lab

begin ucp.join
for role in manager worker; do
  token=$(at m1 docker swarm join-token -q "$role")
  case $role in manager) hosts='m2 m3' ;; worker) hosts='d1 d2 d3' ;; esac
  for host in $hosts; do
    at "$host" docker swarm join --token "$token" "$M1:2377"
    # Managers that come together may get in each other's way.
    [ "$role" = worker ] || at "$host" 'until curl -skf -o /dev/null https://127.0.0.1/_ping; do sleep 1; done'
  done
done

begin ucp.scheduling
admin m1 'ucp() { curl -sSkf -H "Authorization: Bearer $token" "$@" https://127.0.0.1/api/ucp/config-toml; }
password=$(printf %s "$UCP_PASSWORD" | sed "s/[\\\"]/\\\\&/g")
token=$(printf "{\"username\":\"admin\",\"password\":\"%s\"}" "$password" |
  curl -sSkf -d @- https://127.0.0.1/auth/login | sed "s/.*\"auth_token\":\"//; s/\".*//")
ucp | sed "s/\(enable_admin_ucp_scheduling = \).*/\1true/" | ucp -X PUT -H "Content-Type: application/toml" --data-binary @-'

dtr() {
  host=$1
  shift
  admin "$host" docker run --rm -e UCP_USERNAME -e UCP_PASSWORD "docker/dtr:$DTR_VERSION" "$@" \
    --ucp-url "https://$M1" --ucp-insecure-tls --ucp-node "$host"
}
begin dtr.install
dtr d1 install --replica-id 000000000001 --dtr-external-url https://dtr.lab --dtr-storage-volume /mnt/dtr-storage
begin dtr.join
dtr d2 join --replica-id 000000000002 --existing-replica-id 000000000001
dtr d3 join --replica-id 000000000003 --existing-replica-id 000000000001

begin loadBalancer.configure
at lb1 'cat >/etc/haproxy/haproxy.cfg; systemctl enable haproxy; systemctl restart haproxy' <<'CONFIG'
defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen ucp
  bind *:8443
  server m1 m1:443 check
  server m2 m2:443 check
  server m3 m3:443 check
listen dtr
  bind *:443
  server d1 d1:443 check
  server d2 d2:443 check
  server d3 d3:443 check
CONFIG

# Without this, every login to the registry depends on m1.
begin dtr.balanceLogins
admin d1 docker run --rm -e UCP_USERNAME -e UCP_PASSWORD "docker/dtr:$DTR_VERSION" reconfigure \
  --ucp-url https://ucp.lab:8443 --ucp-insecure-tls --existing-replica-id 000000000001
begin end
