# Prints the user, image, version and logins of an installed registry, then its configuration. Exit 3: there is none.
set -u
[ -e @registryPaths.config@ ] || exit 3
# The container that runbook makes.
run=$(sed -n 's/^ExecStart=.* --user \([0-9]*\):.* \([^ ]*\) serve .*/\1 \2/p' @registryPaths.unit@ 2>/dev/null)
if [ -n "$run" ]; then
  version=$(cat @registryPaths.image@) || exit 1
  printf 'uid=%s\nimage=%s\n' $run
else
  command -v docker-registry >/dev/null || exit 3
  version=$(docker-registry --version) || exit 1
  user=$(systemctl show -p User --value @REGISTRY_UNIT@.service) || exit 1
  echo "uid=$(id -u "${user:-root}")"
fi
echo "version=${version##* }"
config=$(cat @registryPaths.config@) || exit 1
list=$(printf '%s\n' "$config" | sed -n '/htpasswd:/,$ s/.*path: *\([^ ,}]*\).*/\1/p' | head -n 1)
[ ! -f "$list" ] || echo "users=$(cut -d : -f 1 "$list" | tr '\n' ' ')"
printf '\n%s\n' "$config"
