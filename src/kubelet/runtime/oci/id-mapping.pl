open my $users, "<", shift or die "cannot open the user namespace: $!\n";
my ($empty, $AT_FDCWD, $CLONE, $AT_EMPTY_PATH, $IDMAP, $FROM_EMPTY_PATH) = ("", -100, 1, 0x1000, 0x100000, 4);
my $attributes = pack "Q4", $IDMAP, 0, 0, fileno $users;
while (my ($source, $target, $flags) = splice @ARGV, 0, 3) {
  -d $source ? mkdir $target : open my $file, ">", $target;
  my $tree = syscall 428, $AT_FDCWD, $source, $CLONE + $flags;
  $tree >= 0
    and syscall(442, $tree, $empty, $AT_EMPTY_PATH + $flags, $attributes, length $attributes) == 0
    and syscall(429, $tree, $empty, $AT_FDCWD, $target, $FROM_EMPTY_PATH) == 0
    or die "cannot mount $source with hostUsers: false (does its file system support ID-mapped mounts?): $!\n";
}
