# The equivalent of cut_power.py for hosts without Python. Arguments: DIRECTORIES MOMENT PID...
use Time::HiRes qw(clock_gettime sleep);
my ($directories, $moment, @pids) = @ARGV;
my %disks;
open($disks{$_}, '<', $_) or die "$_: $!\n" for split /\n/, $directories;
my $left = $moment - clock_gettime(7);
sleep($left) if $left > 0;
my $before = clock_gettime(7);
kill 'STOP', @pids;
ioctl($disks{$_}, 0x8004587D, pack('L', 2)) or die "$_: $!\n" for keys %disks;
printf "cut_at %.6f %.6f\n", $before, clock_gettime(7);
