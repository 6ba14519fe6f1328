# Checks that the htpasswd FILE has exactly these users and passwords. Arguments: FILE NAME…; standard input: one password per line.
exec perl -e '
my ($file, @names) = @ARGV;
chomp(my @given = <STDIN>);
exit 3 if @given != @names;
-e $file or print("none\n"), exit;
open(my $in, "<", $file) or exit 3;
my %known = map { chomp; split /:/, $_, 2 } grep { /:/ } <$in>;
my $same = keys(%known) == @names;
for my $name (@names) {
  my ($hash, $password) = ($known{$name} // "", shift @given);
  $same = 0 if $hash !~ /^\$2/ || crypt($password, $hash) ne $hash;
}
print $same ? "same\n" : "other\n";
' "$@"
