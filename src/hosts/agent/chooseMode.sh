# `rb_choose_mode MODE PATH` sets `rb_mode` to the mode of the file that replaces PATH. With `keep:MODE`, an existing file keeps its own.
# So it does with `narrow:MODE`, but one that is open to all users is then left to its owner.
rb_choose_mode() {
  rb_mode=${1#*:}
  [ "$rb_mode" != "$1" ] && [ -f "$2" ] || return 0
  rb_mode=$(stat -L -c %a -- "$2") || return
  case $1,$rb_mode in narrow:*[1-7]) rb_mode=$(printf %o $((0$rb_mode & 07700))) ;; esac
}
