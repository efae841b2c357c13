# The equivalent of cut_power.py for hosts without Python. Arguments: DIRECTORY MOMENT PID...
use Time::HiRes qw(clock_gettime sleep);
my ($folder, $moment, @pids) = @ARGV;
open(my $disk, '<', $folder) or die "$folder: $!\n";
my $left = $moment - clock_gettime(7);
sleep($left) if $left > 0;
my $before = clock_gettime(7);
kill 'STOP', @pids;
ioctl($disk, 0x8004587D, pack('L', 2)) or die "$folder: $!\n";
printf "cut_at %.6f %.6f\n", $before, clock_gettime(7);
