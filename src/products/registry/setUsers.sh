# Writes the htpasswd FILE with bcrypt hashes. Arguments: FILE NAME…; standard input: one password per line. The cost is htpasswd's low
# default, since the registry computes a hash for every request.
exec perl -e '
use strict;
my ($file, @names) = @ARGV;
chomp(my @given = <STDIN>);
@given == @names or die "runbook: a password has a line break in it, or is missing\n";
my @letters = (".", "/", "A" .. "Z", "a" .. "z", 0 .. 9);
open(my $random, "<:raw", "/dev/urandom") or die "/dev/urandom: $!\n";
umask 077;
open(my $out, ">", "$file.new") or die "$file.new: $!\n";
for my $name (@names) {
  read($random, my $bytes, 22) == 22 or die "/dev/urandom: $!\n";
  my $salt = join "", map { $letters[ord($_) & 63] } split //, $bytes;
  my $hash = crypt(shift @given, "\$2b\$05\$$salt") // "";
  $hash =~ /^\$2b/ or die "runbook: this system cannot compute bcrypt\n";
  print $out "$name:$hash\n";
}
close($out) && rename("$file.new", $file) or die "$file: $!\n";
' "$@"
