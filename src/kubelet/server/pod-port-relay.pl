sub dial { IO::Socket::IP->new(PeerHost => $_[0], PeerPort => $ARGV[0], GetAddrInfoFlags => 0, Timeout => 5) }
my $socket = dial('127.0.0.1') // dial('::1') // exit 1;
sub copy { while (sysread $_[0], my $bytes, 65536) { print { $_[1] } $bytes or last } }
$| = 1;
print '+';
my $upward = fork // exit 1;
if ($upward == 0) { copy(STDIN, $socket); shutdown $socket, 1; exit }
close STDIN;
copy($socket, STDOUT);
kill KILL => $upward;
wait;
