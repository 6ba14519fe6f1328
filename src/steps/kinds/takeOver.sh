# `take_over OLD NEW MODE` gives a new file the owner and the SELinux label of the file that it will replace, and the mode that MODE chooses.
# Only root can give a file away. chown clears the setuid and setgid bits, so the mode comes second.
. ../../hosts/agent/chooseMode.sh
take_over() {
  rb_choose_mode "$3" "$1" || return
  if [ -f "$1" ]; then
    old_owner=$(stat -L -c %u:%g -- "$1") || return
    chown "$old_owner" "$2" 2>/dev/null
    chcon --reference="$1" -- "$2" 2>/dev/null
  fi
  chmod "$rb_mode" "$2"
}
