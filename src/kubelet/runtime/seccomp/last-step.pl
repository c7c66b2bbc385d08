my ($prctl, $filter, $capset, $count) = splice @ARGV, 0, 4;
opendir my $open, "/proc/self/fd";
my @inherited = grep { $_ > 2 && $_ != fileno $open } readdir $open;
for (@inherited) { my $file; close $file if open $file, "<&=", $_ }
%ENV = map { split /=/, $ENV{"E$_"}, 2 } 0 .. $count - 1 if length $count;
if (length $capset) {
  my ($header, $sets) = (pack("L l", 0x20080522, 0), "\0" x 24);
  syscall($capset - 1, $header, $sets) == 0 or die "cannot read capabilities: $!\n";
  $sets = pack "x4 L x8 L x4", unpack "x4 L x8 L x4", $sets;
  syscall($capset + 0, $header, $sets) == 0 or die "cannot drop capabilities: $!\n";
}
if (length $filter) {
  $filter = pack "H*", $filter;
  my $program = pack "S x6 P", length($filter) / 8, $filter;
  syscall($prctl + 0, 22, 2, $program, 0, 0) == 0 or die "cannot install the seccomp filter: $!\n";
}
exec { $ARGV[0] } @ARGV;
print STDERR "cannot execute $ARGV[0]: $!\n";
exit 127
