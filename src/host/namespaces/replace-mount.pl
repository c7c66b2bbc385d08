my ($setns, $umount, $pid, $source, $target, $mode, @inner) = @ARGV;
my ($empty, $AT_FDCWD, $CLONE, $AT_RECURSIVE, $AT_EMPTY_PATH, $DETACH, $FROM_EMPTY_PATH) = ("", -100, 1, 0x8000, 0x1000, 2, 4);
sub clone { my $path = shift; my $tree = syscall 428, $AT_FDCWD, $path, $CLONE + $AT_RECURSIVE; $tree >= 0 or die "cannot open $path: $!\n"; $tree }
sub attach { my ($tree, $path) = @_; syscall(429, $tree, $empty, $AT_FDCWD, $path, $FROM_EMPTY_PATH) == 0 or die "cannot mount $path: $!\n" }
-e "$source/$_" or die "$source lacks the mount point $_\n" for @inner;
-d $source == -d "/proc/$pid/root$target" or die "only one of $source and $target is a directory\n";
my ($tree, $readOnly) = (clone($source), pack "Q4", 1, 0, 0, 0);
$mode eq "rw" or syscall(442, $tree, $empty, $AT_EMPTY_PATH + $AT_RECURSIVE, $readOnly, length $readOnly) == 0
  or die "cannot make $source read-only: $!\n";
my ($namespace, $root);
open $namespace, "<", "/proc/$pid/ns/mnt" and opendir $root, "/proc/$pid/root"
  and syscall($setns, fileno $namespace, 0) == 0 and chdir $root and chroot "."
  or die "cannot enter the mount namespace: $!\n";
my %trees = map { $_ => clone("$target/$_") } @inner;
syscall($umount, $target, $DETACH) == 0 or die "cannot unmount $target: $!\n";
attach($tree, $target);
attach($trees{$_}, "$target/$_") for @inner;
