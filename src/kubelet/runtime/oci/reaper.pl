my ($prctl, $file) = splice @ARGV, 0, 2;
$0 = "drydock-reaper";
syscall($prctl, 36, 1, 0, 0, 0) == 0 or die "cannot become a subreaper: $!\n";
system { $ARGV[0] } @ARGV;
$? == 0 and open my $input, "<", $file or exit 125;
my $pid = <$input>;
while ((my $ended = wait) > 0) { exit($? & 127 ? 128 + ($? & 127) : $? >> 8) if $ended == $pid }
exit 125
