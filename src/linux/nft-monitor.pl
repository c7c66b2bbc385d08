$0 = 'drydock-nft-monitor';
$| = 1;
socket(my $socket, 16, 3, 12) or die "socket: $!";
setsockopt($socket, 1, 33, 128 << 20);
bind($socket, pack('SSLL', 16, 0, 0, 1 << 6)) or die "bind: $!";
my ($watched, %seen) = ('');
vec($watched, $_, 1) = 1 for 0, fileno $socket;
while (1) {
  next if select(my $ready = $watched, undef, undef, undef) < 1;
  exit if vec($ready, 0, 1);
  my $data;
  if (!defined sysread($socket, $data, 1 << 17)) {
    die "read: $!" if $! != 105;
    %seen = ();
    print "# ERROR: events were lost\n";
    next;
  }
  for (my $at = 0; $at + 24 <= length $data; ) {
    my ($length, $type, $family, $size) = unpack("\@$at L S x10 C x3 S", $data);
    last if $length < 16;
    if (($type & 255) == 15) {
      %seen = ();
      print "# new generation\n";
    } elsif ($family == 2 || $family == 10) {
      my $name = unpack('Z*', substr($data, $at + 24, $size - 4));
      print 'change table ', $family == 2 ? 'ip' : 'ip6', " $name\n" if !$seen{$name}++;
    }
    $at += ($length + 3) & ~3;
  }
}
