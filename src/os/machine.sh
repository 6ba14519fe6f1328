# Prints the machine's properties. Uses shell built-ins where it can, since it runs on every host in every run.
read -r name </proc/sys/kernel/hostname; echo "hostname=$name"
cpus=0
while read -r name kb; do case $name in cpu[0-9]*) cpus=$((cpus + 1)) ;; cpu) ;; *) break ;; esac; done </proc/stat
echo "cpus=$cpus"
read -r name kb unit </proc/meminfo; echo "memoryKb=$kb"
while read -r name kb uid unit; do if [ "$name" = Uid: ]; then echo "uid=$uid"; break; fi; done </proc/self/status
if command -v curl >/dev/null; then echo curl=yes; else echo curl=no; fi
gnu_tools='@GNU_TOOLS@'
for name in $gnu_tools; do
  # shellcheck disable=SC3013 # dash, bash and BusyBox have -ef, and so has POSIX since 2024
  if ! command -v $name >/dev/null || [ /bin/$name -ef /bin/busybox ] || [ /usr/bin/$name -ef /bin/busybox ]; then echo "$name=no"; fi
done
if [ -e /etc/apparmor.d/curl ] && grep -qsx 'curl (enforce)' /sys/kernel/security/apparmor/profiles; then
  grep -qs docker.sock /etc/apparmor.d/curl /etc/apparmor.d/local/curl || echo curlConfined=yes
fi
( . /etc/os-release; echo "distribution=$ID"; echo "release=$VERSION_ID" ) 2>/dev/null
echo end=1
