# Functions that let the load balancer use its ports under SELinux. Its own configuration test does not notice blocked ports.
# Based on rhcs.te and apache.te in github.com/fedora-selinux/selinux-policy. Not tested on an enforcing host.
enforced() { [ "$(getenforce 2>/dev/null)" = Enforcing ]; }
allow() { case $(getsebool "$1") in *'--> on') ;; *) setsebool -P "$1" on ;; esac }
