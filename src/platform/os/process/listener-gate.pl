my ($prctl, $seccomp, $bind, $listen) = map $_ + 0, split / /, shift;
my %exposed = map { $_ => 1 } split /,/, shift;
my $filter = pack "(S C C L)*", 0x20, 0, 0, 0, 0x15, 2, 0, $bind, 0x15, 1, 0, $listen, 6, 0, 0, 0x7fff0000, 6, 0, 0, 0x7fc00000;
my $program = pack "S x6 P", length($filter) / 8, $filter;
my $calls = syscall $seccomp, 1, 8, $program;
$calls = syscall $seccomp, 1, 8, $program if $calls < 0 && syscall($prctl, 38, 1, 0, 0, 0) == 0;
open my $notices, "+<&=", $calls or die "cannot install the seccomp filter: $!\n";
syscall $prctl, 36, 1, 0, 0, 0;
my $shim = fork // die "cannot fork: $!\n";
exec { $ARGV[0] } @ARGV or die "cannot execute $ARGV[0]: $!\n" if !$shim;
@SIG{qw(HUP INT TERM)} = ("IGNORE") x 3;
$SIG{CHLD} = sub {};
sub confine {
  my ($thread, $call, $descriptor, $address) = unpack "x8 L x4 l x12 l x4 Q", shift;
  open my $status, "<", "/proc/$thread/status" or return;
  my ($pid) = map /^Tgid:\s*(\d+)/, <$status>;
  open my $owner, "<&=", syscall(434, $pid + 0, 0) or return;
  open my $socket, "+<&=", syscall(438, fileno $owner, $descriptor, 0) or return;
  my ($family, $port) = unpack "S n", getsockname $socket;
  return if $family != 2 && $family != 10;
  if ($call == $bind) {
    return if unpack("l", getsockopt $socket, 1, 3) != 2;
    open my $memory, "<", "/proc/$thread/mem" or return;
    sysseek $memory, $address + 2, 0 and sysread $memory, my $bytes, 2 or return;
    open my $range, "<", "/proc/sys/net/ipv4/ip_local_port_range" or return;
    my ($first, $last) = split " ", <$range>;
    $port = unpack "n", $bytes;
    return if $port == 0 || $port >= $first && $port <= $last;
  }
  setsockopt $socket, 1, 25, "lo" if !$exposed{($call == $bind ? "UDP" : "TCP") . $port};
}
for (;;) {
  while ((my $child = waitpid -1, 1) > 0) { exit if $child == $shim }
  vec(my $ready, $calls, 1) = 1;
  my $notice = "\0" x 80;
  select($ready, undef, undef, 5) > 0 and ioctl $notices, 0xc0502100, $notice or next;
  confine($notice);
  ioctl $notices, 0xc0182101, my $response = pack "a8 x12 L", $notice, 1;
}
