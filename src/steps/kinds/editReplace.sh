# Replaces every match of a pattern in a file. It fails if a second run would change the file again.
. ./editStart.sh
edit() {
  command -v perl >/dev/null || { echo "'replace' needs perl on the host: install it in an earlier step" >&2; return 11; }
  LC_ALL=C match=$match text=$text behind=$behind before=$before perl -e '
my ($match, $with, $after, $before) = @ENV{qw(match text behind before)};
my $old = do { local $/; <STDIN> } // "";
my $is_utf8 = utf8::decode($old);
if ($is_utf8) { utf8::decode($_) for $match, $with, $after, $before }
my %escapes = (n => "\n", t => "\t", r => "\r", "\\" => "\\");
sub expand { my @groups = @_; $with =~ s{\\(?:g<(\d+)>|(\d)|([ntr\\]))}{defined $3 ? $escapes{$3} : $groups[$1 // $2] // ""}ger }
sub replace {
  my ($text, $from, $to) = ($_[0], 0, length $_[0]);
  if ($after ne "") { $text =~ /$after/gs or return $text; $from = $+[0] }
  if ($before ne "") { ($after ne "" ? $text =~ /(?:$before)/gs : $text =~ /.*\K(?:$before)/s) or return $text; $to = $-[0] }
  my $part = substr $text, $from, $to - $from;
  substr($text, $from, $to - $from) = $part =~ s/$match/expand($&, @{^CAPTURE})/gmer;
  return $text;
}
my $new = replace($old);
if (replace($new) ne $new) { print STDERR "the pattern also matches the replacement, so every apply would change the file again\n"; exit 11 }
my $code = $new eq $old ? 10 : 0;
utf8::encode($new) if $is_utf8;
print $new;
exit $code' <"$file"
}
. ./editFinish.sh
